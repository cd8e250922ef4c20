import type { CommandContext, Run } from '../context.ts';
import { EXIT } from '../exit-codes.ts';
import { Progress } from '../output/progress.ts';
import { jsonText } from '../output/table.ts';
import { verifyText } from '../output/verify-text.ts';

const progressIntervalMs = 200;

/** `verify`: 0 when kernels and tables are equal on all members, 1 when not. */
export function verify(repair: boolean): Run {
  return async (context) => {
    const { client, terminal, json } = context;
    const report = await client.verify({ repair }).finally(showProgress(context));
    await terminal.out(json ? jsonText(report) : verifyText(report));
    const status =
      report.equal || report.trial || json ? null : await client.status().catch(() => null);
    if (status?.members.some(({ trial }) => trial))
      terminal.err(
        'A firewall in a trial writes no flows, so its kernel may lack them. See `raftwall trial report`.\n',
      );
    return report.equal ? EXIT.done : EXIT.refused;
  };
}

/** A person who waits sees for whom. */
function showProgress({ client, terminal }: CommandContext): () => void {
  if (!terminal.isInteractive) return () => undefined;
  const progress = new Progress(terminal, 'verifying');
  let isOver = false;
  const timer = setInterval(async () => {
    // The comparison itself says if the daemon cannot be reached any more.
    const status = await client.status().catch(() => null);
    const { phase, answered, asked } = status?.verifying ?? { answered: 0, asked: 0 };
    if (phase === undefined || isOver) return;
    progress.show(answered, asked, `${phase}: ${answered} of ${asked} members answered`);
  }, progressIntervalMs);
  return () => {
    isOver = true;
    clearInterval(timer);
    progress.end();
  };
}
