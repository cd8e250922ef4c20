import { expect, it } from 'vitest';
import { transfer } from '../../sim/operations.ts';
import { onQuietSite } from '../support/simulated-site.ts';

const priorities = { fw1: 118, fw2: 110, fw3: 100 };
const commitsRarely = ({ daemon }) => daemon.member.parts.firewall.link.commitsRarely;

it('a new MASTER does not wait for the one that VRRP has replaced', () =>
  onQuietSite(1, { priorities }, async ({ world, firewalls: [fw1, fw2] }) => {
    fw1.losePower();
    await world.sleep(1_500);
    expect(commitsRarely(fw2)).toBe(true);
  }));

it('a MASTER commits promptly from the start of a planned move', () =>
  onQuietSite(1, {}, async (site) => {
    const [master] = site.owners(0);
    expect(commitsRarely(master)).toBe(true);
    void transfer(
      site.firewalls.find((it) => it !== master),
      site,
    );
    await site.world.until(() => master.daemon.member.groups[0].readinessSink.value === 0, 10_000);
    await site.world.sleep(300);
    expect([site.owners(0)[0].id, commitsRarely(master)]).toEqual([master.id, false]);
  }));

it('a MASTER waits for a silent standby until that must have stepped back', () =>
  onQuietSite(1, { priorities }, async ({ world, firewalls: [fw1, fw2] }) => {
    fw2.losePower();
    await world.sleep(1_500);
    expect(commitsRarely(fw1)).toBe(false);
    await world.sleep(3_000);
    expect(commitsRarely(fw1)).toBe(true);
  }));

it("a reply in the mode sync needs no commit during a new MASTER's resync", () =>
  onQuietSite(1, { priorities, isSync: true, dumpMs: 5_000 }, async (site) => {
    const { world, clients, firewalls } = site;
    const [fw1, , fw3] = firewalls;
    await world.sleep(10_000);
    fw1.losePower();
    await world.until(() => !fw3.daemon.member.groups[0].isReady, 10_000);
    await world.sleep(600);
    expect(fw3.daemon.member.groups[0].isReady).toBe(false);
    clients.openOne();
    await world.sleep(100);
    const held = [...world.coverage].filter((it) => it.startsWith('reply '));
    expect(held).toEqual(['reply held for the kernels']);
  }));
