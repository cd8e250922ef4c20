import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { bootRulesActions } from '../../src/up/boot-rules.ts';
import { directoryWith } from '../support/keepalived-files.ts';

const OLD_RULES = 'flush ruleset\ntable inet old\n';

function siteWith({ managed = true, isEnabled = true }) {
  const root = directoryWith({ 'etc/nftables.conf': OLD_RULES });
  const services = {
    isEnabled: async () => isEnabled,
    run: async (command) => {
      isEnabled = command === 'enable';
    },
  };
  return {
    config: { rules: { managed }, node: {}, kernel: { apply: true } },
    machine: { root, dataDir: join(root, 'data') },
    services,
    read: (path) => readFileSync(join(root, path), 'utf8'),
  };
}

it.each([
  [true, OLD_RULES],
  [false, ''],
])('the next boot has the same rules as before (service enabled: %s)', async (isEnabled, rules) => {
  const site = siteWith({ isEnabled });
  for (const { run } of await bootRulesActions(site)) await run();
  expect(site.read('etc/nftables.conf').match(/^[^#\n].*/gm)).toEqual([
    `include "${site.machine.dataDir}/rules/confirmed.nft"`,
  ]);
  expect(site.read('data/rules/confirmed.nft')).toBe(rules);
  expect(site.read('etc/nftables.conf.before-raftwall')).toBe(OLD_RULES);
  expect(await bootRulesActions(site)).toEqual([]);
});

it('without rules.managed there are no steps', async () => {
  expect(await bootRulesActions(siteWith({ managed: false, isEnabled: false }))).toEqual([]);
});
