import { readFileSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parseDocument } from 'yaml';
import { crash, Sessions } from '../support/sessions.ts';
import { withCluster } from '../support/with-cluster.ts';

it('after a manual setup, the steps of reset make the node a voter again', () =>
  withCluster({}, async (cluster) => {
    const [fw1, fw3] = [cluster.firewall('fw1'), cluster.firewall('fw3')];
    const sessions = await Sessions.open(cluster, { sessions: 50 });
    await fw3.stopDaemon();
    const file = fw3.raftwall.configure();
    const reset = (): Promise<string> => fw3.raftwall.command(['reset', '--yes', '--config', file]);
    const [, key = '', value = ''] = /Set `(\S+): (\S+)`/.exec(await reset().catch(String))!;
    const config = parseDocument(readFileSync(file, 'utf8'));
    config.setIn(key.split('.'), JSON.parse(value));
    writeFileSync(file, config.toString());
    for (const [, command = ''] of (await reset()).matchAll(/^ +\d\. .*?: (.*)$/gm)) {
      if (command === 'systemctl start raftwalld') fw3.startRaftwall(true);
      else await fw1.raftwall.command(command.split(' ').slice(1));
    }
    await cluster.waitReady();
    await crash(cluster, fw1, sessions);
    await sessions.expectAllSurvive();
    await expect.poll(() => fw3.raftwall.status()).toMatchObject({ quorum: true, ready: true });
    await sessions.close();
  }));
