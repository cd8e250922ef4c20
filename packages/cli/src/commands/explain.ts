import type { Run } from '../context.ts';
import { EXIT } from '../exit-codes.ts';
import { explanationText } from '../output/coverage-text.ts';
import { jsonText } from '../output/table.ts';
import { type FlowFilterOptions, queryOf } from './flows.ts';

/** `explain`: exits 0 whatever the answer is, as `flows` does. */
export function explain(options: FlowFilterOptions): Run {
  const query = queryOf(options);
  return async ({ client, terminal, json }) => {
    const explanation = await client.explain(query);
    await terminal.out(json ? jsonText(explanation) : explanationText(explanation));
    return EXIT.done;
  };
}
