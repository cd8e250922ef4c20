import { expect, it } from 'vitest';
import { onQuietSite } from '../support/simulated-site.ts';

const priorities = { fw1: 118, fw2: 110, fw3: 100 };
const commitsRarely = ({ daemon }) => daemon.member.parts.firewall.link.commitsRarely;

it('a new MASTER does not wait for the one that VRRP has replaced', () =>
  onQuietSite(1, { priorities }, async ({ world, firewalls: [fw1, fw2] }) => {
    fw1.losePower();
    await world.sleep(1_500);
    expect(commitsRarely(fw2)).toBe(true);
  }));

it('a MASTER waits for a silent standby until that must have stepped back', () =>
  onQuietSite(1, { priorities }, async ({ world, firewalls: [fw1, fw2] }) => {
    fw2.losePower();
    await world.sleep(1_500);
    expect(commitsRarely(fw1)).toBe(false);
    await world.sleep(3_000);
    expect(commitsRarely(fw1)).toBe(true);
  }));
