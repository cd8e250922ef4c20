import { expect, it } from 'vitest';
import { Conntrackd } from '../../src/conntrackd.ts';
import { Cluster, CommandFailedError, type Firewall, plan, waitFor } from '../../src/index.ts';

const SESSIONS = 50;

interface NodeReport {
  readonly node: string;
  readonly missing: number;
  readonly extra: number;
}

/** `raftwall verify --json`, which exits 1 where kernels differ. */
async function verify({ raftwall }: Firewall): Promise<readonly NodeReport[]> {
  const text = await raftwall.command(['verify', '--json']).catch((error) => {
    if (error instanceof CommandFailedError && error.exitCode === 1) return error.stdout;
    throw error;
  });
  return (JSON.parse(text) as { nodes: readonly NodeReport[] }).nodes;
}

/** Sessions of the traffic that a kernel has. */
async function sessionsIn({ namespace }: Firewall): Promise<number> {
  const list = await namespace.exec('conntrack', [
    ...['-L', '-p', 'tcp', '--dport', `${plan.echoPort}`],
  ]);
  return list.match(/ESTABLISHED/g)?.length ?? 0;
}

const hasSessions = (firewall: Firewall) =>
  waitFor(`the kernel of ${firewall.id} has the sessions`, async () =>
    (await sessionsIn(firewall)) === SESSIONS ? true : null,
  );

/** All daemons run, no raftwalld writes its kernel, and the first firewall has the addresses. */
async function startInShadow({ firewalls }: Cluster): Promise<void> {
  const [first, ...others] = firewalls;
  for (const firewall of firewalls) firewall.startRaftwall();
  // As systemd has it: else VRRP prefers whichever daemon gives the first sign of life.
  for (const { id, raftwall } of firewalls) await waitFor(`${id} answers`, () => raftwall.status());
  first!.startKeepalived();
  await first!.keepalived.waitForState('MASTER');
  for (const firewall of others) firewall.startKeepalived();
  await waitFor('the first firewall is the active node', async () =>
    (await first!.raftwall.status()).active === first!.id ? true : null,
  );
}

it('from conntrackd to raftwall: side by side, compared, one after the other, and a session lives through it all', async () => {
  // As the file that is edited on the way.
  const kernel = { apply: false };
  await Cluster.use({ kernel: () => kernel }, async (cluster) => {
    const [fw1, fw2, fw3] = cluster.firewalls as [Firewall, Firewall, Firewall];
    await startInShadow(cluster);
    const pair = [await Conntrackd.start(fw1, fw2), await Conntrackd.start(fw2, fw1)];
    const traffic = await cluster.openSessions({ sessions: SESSIONS });
    await hasSessions(fw2);
    await waitFor('all tables have the sessions', async () => {
      const statuses = [...(await cluster.statuses()).values()];
      return statuses.every(({ flows }) => flows >= SESSIONS) ? true : null;
    });

    // conntrackd has filled the kernel of its pair, nobody that of the third firewall.
    const reports = new Map((await verify(fw1)).map((report) => [report.node, report]));
    expect(reports.get('fw1')).toMatchObject({ missing: 0, extra: 0 });
    expect(reports.get('fw2')).toMatchObject({ missing: 0 });
    expect(reports.get('fw3')!.missing).toBeGreaterThanOrEqual(SESSIONS);
    expect(await sessionsIn(fw3)).toBe(0);
    for (const status of (await cluster.statuses()).values()) {
      expect(status.ready).toBe(false);
      expect(status.notReadyReason).toMatch(/^kernel\.apply is false/);
    }

    kernel.apply = true;
    await Promise.all(pair.map((it) => it.stop()));
    for (const firewall of [fw3, fw2, fw1]) {
      await firewall.stopDaemon();
      firewall.startRaftwall();
      await firewall.raftwall.waitReady(60);
    }
    await hasSessions(fw3);
    const holder = await cluster.waitActive();
    await holder.powerLoss();
    await traffic.mark();
    await cluster.waitTakeover(holder);
    await traffic.assertSurvival();
    await traffic.close();
  });
});
