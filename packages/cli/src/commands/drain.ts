import { setTimeout as sleep } from 'node:timers/promises';
import { maintenanceSecondsMax, RefusedError } from '@raftwall/admin-api/client';
import { thisHost } from '@raftwall/daemon/host-checks';
import type { Run } from '../context.ts';
import { CommandError, UsageError } from '../errors.ts';
import { EXIT } from '../exit-codes.ts';
import { jsonText } from '../output/table.ts';
import { checkReboot } from '../reboot/reboot-check.ts';
import { reportText } from '../reboot/report.ts';
import { durationSeconds } from '../times.ts';
import { waitSecondsOf } from './move-wait.ts';

export interface DrainFlags {
  readonly persistent?: true;
  readonly for?: string;
  readonly force?: true;
  readonly wait?: string;
}

/** `drain`: returns when another node carries the traffic. The report on a reboot does not change the exit status. */
export function drain(flags: DrainFlags): Run {
  const { persistent = false, force = false } = flags;
  return async ({ client, isOnThisMachine, terminal, json }) => {
    const traffic = await client
      .drain({
        persistent,
        forSeconds: maintenanceSeconds(flags),
        force,
        waitSeconds: waitSecondsOf(flags.wait),
      })
      .catch(explainNoSuccessor);
    const host = isOnThisMachine ? thisHost : null;
    const reboot = await checkReboot({ client, host, pause: sleep });
    const results = traffic.map(({ result, message }) => `${result}: ${message}\n`).join('');
    const text = `drained: this node takes no traffic ${termText(flags)}\n${results}`;
    await terminal.out(
      json
        ? jsonText({ drained: true, ...(traffic.length > 0 && { traffic }), reboot })
        : text + reportText(reboot, terminal),
    );
    return EXIT.done;
  };
}

function maintenanceSeconds({ for: text, persistent }: DrainFlags): number | undefined {
  if (text === undefined) return undefined;
  if (persistent) throw new UsageError('give --for or --persistent, not both');
  const seconds = durationSeconds(text.trim()) ?? 0;
  if (seconds >= 1 && seconds <= maintenanceSecondsMax) return Math.round(seconds);
  throw new UsageError(
    `--for must be a duration from 1s to 7d, such as 30m or 2h, not ${JSON.stringify(text)}`,
  );
}

function termText({ for: duration, persistent }: DrainFlags): string {
  if (duration !== undefined)
    return `and raises no alerts for ${duration.trim()}, or until it is ready after a reboot`;
  return `until \`raftwall undrain\`${persistent ? ', also after a reboot' : ' or a restart'}`;
}

function explainNoSuccessor(cause: unknown): never {
  if (!(cause instanceof RefusedError) || cause.problem !== 'not-ready') throw cause;
  throw new CommandError(
    cause.message,
    'This firewall is not drained, so do not reboot it. Run raftwall status to see why no other one can take over.',
    { cause },
  );
}
