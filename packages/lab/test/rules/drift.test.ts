import { expect, it } from 'vitest';
import { patience } from './lone-firewall.ts';
import { elementsOf, firewallWith, site } from './small-site.ts';

it('R16: the same file gives a flushed set its elements again', async () => {
  const text = `define blocked = { 10.0.1.0, 10.0.2.0 }\n${site('set blocked { type ipv4_addr; }')}add element inet fw blocked $blocked`;
  const firewall = await firewallWith(text);
  await firewall.nft('flush set inet fw blocked');
  expect(await firewall.diff(text)).toMatch(/- inet fw set blocked: 10.0.[12].0 and 1 more/);
  await firewall.apply(text, '--yes');
  expect(await elementsOf(firewall, 'set inet fw blocked')).toHaveLength(2);
});

it('R16: a rule by hand is a warning, also after a restart, and the same file removes it', async () => {
  const text = site('', 'udp dport 1001 drop');
  const firewall = await firewallWith(text);
  await firewall.nft('insert rule inet fw forward udp dport 1001 accept');
  const line = '+ inet fw forward: udp dport 1001 accept';
  const warning = [
    { code: 'rules-drift', severity: 'warning', message: expect.stringContaining(line) },
  ];
  await expect
    .poll(() => firewall.problems(), { ...patience, interval: 500 })
    .toMatchObject(warning);
  await firewall.stopDaemon('SIGTERM');
  await firewall.startDaemon();
  await expect
    .poll(() => firewall.problems(), { ...patience, interval: 500 })
    .toMatchObject(warning);
  expect(await firewall.diff(text)).toContain(line);
  expect((await firewall.path.probe()).join()).toContain('1001');
  await firewall.apply(text, '--yes');
  expect((await firewall.path.probe()).join()).not.toContain('1001');
  await expect.poll(() => firewall.problems(), { ...patience, interval: 500 }).toEqual([]);
});

it('a rollback after the repair of a rule by hand returns to the last other rules', async () => {
  const firewall = await firewallWith(site('', 'udp dport 1002 drop'));
  const text = site('', 'udp dport 1001 drop');
  await firewall.apply(text, '--yes');
  await firewall.nft('insert rule inet fw forward udp dport 1001 accept');
  await firewall.apply(text, '--yes');
  await firewall.raftwall('rules', 'rollback', '--yes');
  expect(await firewall.nft('list table inet fw')).toContain('udp dport 1002 drop');
});
