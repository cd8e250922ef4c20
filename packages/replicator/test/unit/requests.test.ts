import { expect, it } from 'vitest';
import { CommandKind } from '../../src/cluster/log/command.ts';
import { Admin } from '../../src/operator/admin.ts';
import { activeCluster } from '../support/fake-cluster.ts';

it.each([
  ['verify', CommandKind.verify, (admin: Admin) => admin.verify(false)],
  ['flows limit', CommandKind.limit, (admin: Admin) => admin.limitFlows(5)],
  ['transfer, at its first step,', CommandKind.prepare, (admin: Admin) => admin.transfer('fw2')],
  ['transfer, at its last step,', CommandKind.handover, (admin: Admin) => admin.transfer('fw2')],
])(
  '%s succeeds although the log refuses proposals while leadership moves',
  async (_, kind, ask) => {
    const cluster = await activeCluster();
    const admin = new Admin(
      { vrrpMode: 'follow', transferTimeoutMs: 5_000 },
      cluster.node('fw1').replicator,
    );
    cluster.drops = (command) => command.kind === kind;
    const outcome = ask(admin).then(() => 'done', String);
    await cluster.clock.advance(300);
    cluster.drops = () => false;
    await cluster.clock.advance(300);
    cluster.node('fw1').setVrrp('BACKUP');
    cluster.node('fw2').setVrrp('MASTER');
    await cluster.clock.advance(1_000);
    expect(await outcome).toBe('done');
    expect(cluster.commands().filter((command) => command.kind === kind)).toHaveLength(1);
  },
);
