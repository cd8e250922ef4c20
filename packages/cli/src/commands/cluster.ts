import { type ActivationView, type MemberChange, RefusedError } from '@raftwall/admin-api/client';
import type { CommandContext, Run } from '../context.ts';
import { EXIT } from '../exit-codes.ts';
import { membersText } from '../output/status-text.ts';
import { jsonText, table } from '../output/table.ts';
import { warnOfDifferences } from './differences.ts';
import { waitSecondsOf } from './move-wait.ts';

/** `members`. */
export const members: Run = async ({ client, terminal, json }) => {
  if (json) {
    await terminal.out(jsonText(await client.members()));
  } else {
    const status = await client.status();
    await terminal.out(membersText(status.members, status.quorum));
  }
  return EXIT.done;
};

/** `members add|promote|remove`: returns when the change is committed. */
export function changeMembers(change: MemberChange): Run {
  return async ({ client, terminal, json }) => {
    const list = await client.changeMembers(change);
    await terminal.out(json ? jsonText(list) : membersText(list));
    return EXIT.done;
  };
}

/** `config`: what is in force. */
export const config: Run = async ({ client, terminal }) => {
  await terminal.out(jsonText(await client.config()));
  return EXIT.done;
};

/** `activations`: who became active when, and who was refused. */
export const activations: Run = async (context) => {
  const { terminal, json } = context;
  const list = await knownActivations(context);
  const rows = list.map((it) => [
    String(it.index),
    it.group,
    String(it.epoch),
    it.node,
    it.accepted ? 'accepted' : `refused: ${it.refusedReason ?? 'no reason given'}`,
  ]);
  const heading = ['INDEX', 'GROUP', 'EPOCH', 'NODE', 'OUTCOME'];
  await terminal.out(json ? jsonText(list) : table(heading, rows));
  return EXIT.done;
};

/** In an outage what this node has is worth more than nothing, as with `flows`. */
async function knownActivations({
  client,
  terminal,
}: CommandContext): Promise<readonly ActivationView[]> {
  try {
    return await client.activations();
  } catch (error) {
    if (!(error instanceof RefusedError) || error.problem !== 'no-quorum') throw error;
    terminal.err(
      `raftwall: ${error.message}\nraftwall: showing this node's activations, which may be out of date\n`,
    );
    return await client.activations({ consistency: 'local' });
  }
}

/** `undrain`. */
export const undrain: Run = async ({ client, terminal, json }) => {
  await client.undrain();
  const text =
    'no longer drained; `raftwall status --wait-ready SECONDS` waits until the node is ready\n';
  await terminal.out(json ? jsonText({ drained: false }) : text);
  return EXIT.done;
};

/** `transfer NODE [--group NAME]`: returns when the target leads, or carries that group. */
export function transfer(target: string, group: string | null, force: boolean, wait?: string): Run {
  return async ({ client, terminal, json }) => {
    const traffic = await client.transfer(target, group, force, waitSecondsOf(wait));
    await warnOfDifferences({ client, terminal });
    const text =
      group === null ? `${target} is now the leader` : `${target} is now active for ${group}`;
    const answer = group === null ? { target } : { target, group };
    const lines = [text, ...traffic.map(({ result, message }) => `${result}: ${message}`)];
    await terminal.out(
      json
        ? jsonText({ ...answer, ...(traffic.length > 0 && { traffic }) })
        : `${lines.join('\n')}\n`,
    );
    return EXIT.done;
  };
}
