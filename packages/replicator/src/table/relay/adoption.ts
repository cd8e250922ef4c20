import { packFlows, unpackFlows } from '../../flows/packed-flows.ts';
import type { Questions } from '../../log/questions.ts';
import type { CaptureParts } from '../capture/capture.ts';

/** A former MASTER with release 0.2.0 or 0.3.0 hands its flows over through the log. The answer is 1 if this node is active. */
export function serveAdoption(questions: Questions, context: CaptureParts): void {
  const { group, table, kernel, path, capture, applier } = context;
  questions.serve(`adopt ${group}`, async (body) => {
    if (!capture.running) return Uint8Array.of(0);
    const flows = unpackFlows(body).filter((flow) => table.find(flow) < 0);
    if (applier.writesKernel) path.post({ kind: 'adopt', operations: packFlows(flows) });
    await kernel.caughtUp();
    return Uint8Array.of(1);
  });
}
