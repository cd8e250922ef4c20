import { bonusOf, checksInForce, offsetOf, signedWeight, syncGroupOf } from './checks.ts';
import { type KeepalivedConf, scriptsReading } from './conf.ts';
import type { VrrpInstance } from './instance.ts';
import type { Check } from './tracking.ts';

/** How keepalived turns raftwall's track file into a priority. Where instances differ, the weights are the smallest. */
export interface PriorityRule {
  /** By instance: the priority while the track file holds 1 and all checks pass. It is not capped at 254. */
  readonly readyPriorities: ReadonlyMap<string, number>;
  /** The priority gained per unit of the track file. 0 if the file causes FAULT, or keepalived ignores it. */
  readonly fileWeight: number;
  /** The priority lost when the liveness script fails. 0: FAULT. Null: no such script is in force. */
  readonly scriptWeight: number | null;
  /** Whether a check of the operator changes the priority. */
  readonly hasWeightedChecks: boolean;
  /** Whether keepalived writes changes of the priority to the notify FIFO. */
  readonly notifiesPriority: boolean;
  /** The longest. */
  readonly advertIntervalMs: number;
  /** The longest `preempt_delay` that raftwalld applies in keepalived's place. */
  readonly failbackDelayMs?: number;
}

/** Whether a check is raftwall's track file, or a script that reads it. */
export function isRaftwallCheck(conf: KeepalivedConf, trackFile: string, check: Check): boolean {
  if (check.kind === 'script') {
    return scriptsReading(conf, trackFile).some(({ name }) => name === check.name);
  }
  const files = check.kind === 'file' ? conf.trackFiles : [];
  return files.some(({ name, file }) => name === check.name && file === trackFile);
}

/** Null if no instance tracks the file, by itself or through its sync group. */
export function priorityRuleOf(conf: KeepalivedConf, trackFile: string): PriorityRule | null {
  const rules = conf.instances.flatMap((it) => instanceRule(conf, it, trackFile) ?? []);
  if (rules.length === 0) return null;
  const scriptWeights = rules.flatMap(({ scriptWeight }) => scriptWeight ?? []);
  return {
    readyPriorities: new Map(rules.flatMap(({ readyPriorities }) => [...readyPriorities])),
    fileWeight: Math.min(...rules.map(({ fileWeight }) => fileWeight)),
    scriptWeight: scriptWeights.length < rules.length ? null : Math.min(...scriptWeights),
    hasWeightedChecks: rules.some(({ hasWeightedChecks }) => hasWeightedChecks),
    notifiesPriority: rules.every(({ notifiesPriority }) => notifiesPriority),
    advertIntervalMs: Math.max(...rules.map(({ advertIntervalMs }) => advertIntervalMs)),
    failbackDelayMs: Math.max(...rules.map(({ failbackDelayMs = 0 }) => failbackDelayMs)),
  };
}

function instanceRule(
  conf: KeepalivedConf,
  instance: VrrpInstance,
  trackFile: string,
): PriorityRule | null {
  const group = syncGroupOf(conf, instance);
  const isOurs = (check: Check): boolean => isRaftwallCheck(conf, trackFile, check);
  const written = [...instance.checks, ...(group?.checks ?? [])];
  if (!written.some((it) => it.kind === 'file' && isOurs(it))) return null;
  const checks = checksInForce(conf, instance);
  const file = checks.find((it) => it.kind === 'file' && isOurs(it));
  const script = checks.find((it) => it.kind === 'script' && isOurs(it));
  const others = checks.filter((it) => !isOurs(it));
  const fileWeight = file ? signedWeight(file) : 0;
  const scriptBonus = script && script.weight > 0 ? signedWeight(script) : 0;
  const base = instance.priority + offsetOf(conf, instance);
  const ready = base + fileWeight + scriptBonus + bonusOf(others);
  return {
    readyPriorities: new Map([[instance.name, ready]]),
    fileWeight,
    scriptWeight: script ? signedWeight({ ...script, weight: Math.abs(script.weight) }) : null,
    hasWeightedChecks: others.some(({ weight }) => weight !== 0),
    notifiesPriority: instance.notifiesPriority ?? group?.notifiesPriority ?? conf.notifiesPriority,
    advertIntervalMs: instance.advertIntervalMs,
    failbackDelayMs: instance.failbackDelay?.ms ?? 0,
  };
}
