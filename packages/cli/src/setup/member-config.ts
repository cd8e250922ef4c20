import {
  type LoadedConfig,
  readConfigFile,
  withMasterVips,
  withSettingsCopy,
} from '@raftwall/daemon/config';
import { CommandError } from '../errors.ts';
import type { Machine } from './machine.ts';
import { readKeepalived } from './plan.ts';

/** The configuration of this machine's node. A traffic group that lists no VIP gets those of keepalived.conf. */
export async function readConfig(machine: Machine): Promise<LoadedConfig> {
  const { configFile } = machine;
  const { config, warnings } = await readConfigFile(configFile)
    .then(withSettingsCopy)
    .catch((cause: Error) => {
      throw new CommandError(`${configFile}: ${cause.message}`, 'Fix the file, or move it away.', {
        cause,
      });
    });
  const lacksVips = config.vrrp?.groups.some((it) => it.virtualAddresses.length === 0);
  const source = lacksVips ? readKeepalived(machine, config.node.id) : null;
  return { config: withMasterVips(config, source?.conf ?? null), warnings };
}
