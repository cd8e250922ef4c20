import { setTimeout as sleep } from 'node:timers/promises';
import { thisHost } from '@raftwall/daemon/host-checks';
import type { Run } from '../context.ts';
import { EXIT } from '../exit-codes.ts';
import { jsonText } from '../output/table.ts';
import { checkReboot } from '../reboot/reboot-check.ts';
import { verdictText } from '../reboot/verdict.ts';

/** `drain`: returns when another node carries the traffic. The verdict on a reboot does not change the exit status. */
export function drain(persistent: boolean): Run {
  return async ({ client, isOnThisMachine, terminal, json }) => {
    await client.drain({ persistent });
    const host = isOnThisMachine ? thisHost : null;
    const reboot = await checkReboot({ client, host, pause: sleep });
    const end = persistent ? ', also after a reboot' : ' or a restart';
    const text = `drained: this node takes no traffic until \`raftwall undrain\`${end}\n`;
    await terminal.out(
      json ? jsonText({ drained: true, reboot }) : text + verdictText(reboot, terminal),
    );
    return EXIT.done;
  };
}
