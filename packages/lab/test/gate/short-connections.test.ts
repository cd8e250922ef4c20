import { expect, it } from 'vitest';
import { conntrackView, plan, waitFor } from '../../src/index.ts';
import { withCluster } from '../support/with-cluster.ts';

const [PORT, CONNECTIONS] = [8_080, 300];
const extra = [`-A FORWARD -i eth1 -p tcp --dport ${PORT} -j ACCEPT`];
const server = `net.createServer((it) => it.end('ok')).listen(${PORT})`;
const client = `(async () => { for (let n = 0; n < ${CONNECTIONS}; n++) await events.once(net.connect(${PORT}, '${plan.hostB}').resume(), 'close'); })()`;

it('short connections get no rows, and none is open on the next MASTER', () =>
  withCluster({ rules: { extra } }, async (cluster) => {
    const active = await cluster.waitActive();
    const { hostA, hostB } = cluster.topology;
    hostB.spawn(process.execPath, ['-e', server], { stdio: 'ignore' });
    await waitFor(
      'the server listens',
      async () => (await hostB.exec('ss', ['-Hltn', `sport = :${PORT}`])) || null,
    );
    await hostA.exec(process.execPath, ['-e', client]);
    await waitFor(
      'all is committed',
      async () => (await active.raftwall.status()).capture.oldestUncommittedMs === 0 || null,
    );
    await hostA.exec(process.execPath, ['-e', client]);
    expect((await active.raftwall.status()).flows).toBeLessThan(CONNECTIONS / 5);
    const states = async (firewall) =>
      new Set((await conntrackView(firewall.namespace)).map((it) => it.split(' ')[1]));
    for (const it of cluster.firewalls)
      await expect.poll(() => states(it), { timeout: 5_000 }).toEqual(new Set(['TIME_WAIT']));
    await active.powerLoss();
    expect(await states(await cluster.waitActive())).toEqual(new Set(['TIME_WAIT']));
  }));
