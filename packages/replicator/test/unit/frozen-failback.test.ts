import { expect, it } from 'vitest';
import { scriptMs } from '../../sim/keepalived-model.ts';
import { onQuietSite } from '../support/simulated-site.ts';

/** The preferred firewall boots, becomes ready and freezes. Then a connection opens through the MASTER. */
function failBackFrozen(faultBegins: 'before ready' | 'after ready'): Promise<void> {
  return onQuietSite(1, { priorities: { fw1: 101 } }, async (site, { vipMoves }) => {
    const { world, clients } = site;
    const preferred = site.machine('fw1');
    preferred.losePower();
    await world.sleep(8_000);
    if (faultBegins === 'before ready') vipMoves.onFault(preferred);
    preferred.boot();
    const daemon = preferred.daemon!;
    await world.until(() => daemon.isReady, scriptMs);
    if (faultBegins === 'after ready') vipMoves.onFault(preferred);
    daemon.process.freeze();
    clients.openOne();
    const connection = clients.all[0]!;

    await world.sleep(2_500);
    expect(site.owners(0).map(({ id }) => id)).toEqual(['fw1']);
    expect(connection.use(preferred.conntrack)).toBe(false);

    daemon.process.thaw();
    await world.sleep(500);
    expect(connection.use(site.owners(0)[0]!.conntrack)).toBe(true);
  });
}

it('case 9: a connection resumes when a firewall thaws that has taken the VIPs without it', () =>
  failBackFrozen('after ready'));

it("the rank check adds the liveness script's second only for a fault that begins after ready", () =>
  expect(failBackFrozen('before ready')).rejects.toThrow('rank: fw1 takes the VIP'));
