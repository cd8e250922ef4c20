import { sourceNatFacts as inSteps } from '../../src/rules/source-nat-facts.ts';

/** Without the pauses that the daemon makes. */
export function sourceNatFacts(...args: Parameters<typeof inSteps>) {
  const steps = inSteps(...args);
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}
