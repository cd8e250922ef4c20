import type { FlowTable } from '@raftwall/flow-table';
import { packFlows, unpackFlows } from '../../flows/packed-flows.ts';
import type { Questions } from '../../log/questions.ts';
import type { PathClient } from '../../path/path-client.ts';
import type { KernelView } from '../../ports.ts';
import type { Capture } from '../capture/capture.ts';

interface AdoptionDependencies {
  readonly questions: Questions;
  readonly table: FlowTable;
  readonly kernel: KernelView;
  readonly path: PathClient;
  readonly capture: Capture;
}

/** A former MASTER with release 0.2.0 or 0.3.0 hands its flows over through the log. The answer is 1 if this node is active. */
export function serveAdoption(
  group: string,
  writesKernel: boolean,
  { questions, table, kernel, path, capture }: AdoptionDependencies,
): void {
  questions.serve(`adopt ${group}`, async (body) => {
    if (!capture.running) return Uint8Array.of(0);
    const flows = unpackFlows(body).filter((flow) => table.find(flow) < 0);
    if (writesKernel) path.post({ kind: 'adopt', operations: packFlows(flows) });
    await kernel.caughtUp();
    return Uint8Array.of(1);
  });
}
