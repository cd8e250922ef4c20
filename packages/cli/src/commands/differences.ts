import type { CommandContext } from '../context.ts';

/** Prints the differences between the firewalls after a move. A refusal names its own. */
export async function warnOfDifferences({
  client,
  terminal,
}: Pick<CommandContext, 'client' | 'terminal'>): Promise<void> {
  for (const { code, message } of (await client.status()).health.problems) {
    if (
      /-differ$|^(?:proof-failed|foreign-queue|comparison-incomplete|vrrp-priorities|asymmetric-mismatch)$/.test(
        code,
      )
    ) {
      terminal.err(`raftwall: warning: ${message} [${code}]\n`);
    }
  }
}
