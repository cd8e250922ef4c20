import { setTimeout as sleep } from 'node:timers/promises';
import { RefusedError } from '@raftwall/admin-api/client';
import { thisHost } from '@raftwall/daemon/host-checks';
import type { Run } from '../context.ts';
import { CommandError } from '../errors.ts';
import { EXIT } from '../exit-codes.ts';
import { jsonText } from '../output/table.ts';
import { checkReboot } from '../reboot/reboot-check.ts';
import { reportText } from '../reboot/report.ts';

/** `drain`: returns when another node carries the traffic. The report on a reboot does not change the exit status. */
export function drain(persistent: boolean, force: boolean): Run {
  return async ({ client, isOnThisMachine, terminal, json }) => {
    await client.drain({ persistent, force }).catch(explainNoSuccessor);
    const host = isOnThisMachine ? thisHost : null;
    const reboot = await checkReboot({ client, host, pause: sleep });
    const end = persistent ? ', also after a reboot' : ' or a restart';
    const text = `drained: this node takes no traffic until \`raftwall undrain\`${end}\n`;
    await terminal.out(
      json ? jsonText({ drained: true, reboot }) : text + reportText(reboot, terminal),
    );
    return EXIT.done;
  };
}

function explainNoSuccessor(cause: unknown): never {
  if (!(cause instanceof RefusedError) || cause.problem !== 'not-ready') throw cause;
  throw new CommandError(
    cause.message,
    'This firewall is not drained, so do not reboot it. Run raftwall status to see why no other one can take over.',
    { cause },
  );
}
