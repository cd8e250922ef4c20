import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { revisionHeader } from '@raftwall/daemon/config';
import { expect, it } from 'vitest';
import { bootRulesActions } from '../../src/up/boot-rules.ts';
import { directoryWith } from '../support/keepalived-files.ts';

const OLD_RULES = 'flush ruleset\ntable inet old\n';
const REVISION = `${revisionHeader}1\n# The ruleset:\ntable inet new\n`;
const CONF = 'etc/nftables.conf';
const DATA_COPY = 'data/rules/confirmed.nft';
const SECOND_COPY = 'etc/raftwall/boot/rules.nft';
const NOT_IN_FORCE = 'etc/raftwall/boot/not-in-force';

function siteWith({ managed = true, isEnabled = true, files = {}, includes = '' }) {
  const root = directoryWith({ [CONF]: OLD_RULES, ...files });
  if (includes)
    writeFileSync(join(root, CONF), `include "${join(root, includes)}"\ntable ip own\n`);
  const services = {
    isEnabled: async () => isEnabled,
    run: async (command) => {
      isEnabled = command === 'enable';
    },
  };
  const configFile = join(root, 'etc/raftwall/raftwall.yaml');
  return {
    config: { rules: { managed }, node: {}, kernel: { apply: true } },
    machine: { root, configFile, dataDir: join(root, 'data') },
    services,
    include: `include "${join(root, SECOND_COPY)}"`,
    has: (path) => existsSync(join(root, path)),
    read: (path) => readFileSync(join(root, path), 'utf8'),
  };
}

/** @returns the statements of nftables.conf */
async function up(site) {
  for (const { run } of await bootRulesActions(site)) await run();
  expect(await bootRulesActions(site)).toEqual([]);
  return site.read(CONF).match(/^[^#\n].*/gm);
}

it.each([true, false])(
  'R3 nftables.conf has the same rules as before (service enabled: %s)',
  async (isEnabled) => {
    const site = siteWith({ isEnabled });
    expect(await up(site)).toEqual([site.include]);
    for (const path of [DATA_COPY, SECOND_COPY, `${CONF}.before-raftwall`])
      expect(site.read(path)).toBe(OLD_RULES);
    expect(site.has(NOT_IN_FORCE)).toBe(!isEnabled);
  },
);

it('a boot still reads the included files, and raftwalld learns their tables', async () => {
  const included = directoryWith({ 'a.nft': 'table inet included\n' });
  const conf = `include "${included}/*.nft"\n`;
  const site = siteWith({ files: { [CONF]: conf } });
  await up(site);
  expect(site.read(SECOND_COPY)).toBe(conf);
  expect(site.read('etc/raftwall/boot/taken-over.nft')).toContain('table inet included');
});

it('R3 the rules return from the backup if an earlier release has stored none', async () => {
  const files = { [DATA_COPY]: '', [`${CONF}.before-raftwall`]: OLD_RULES };
  const site = siteWith({ files, includes: DATA_COPY });
  await up(site);
  expect([site.read(SECOND_COPY), site.has(NOT_IN_FORCE)]).toEqual([OLD_RULES, true]);
});

it('R16 an overwritten nftables.conf is repaired, and does not replace the revision', async () => {
  const site = siteWith({ files: { [DATA_COPY]: REVISION } });
  expect(await up(site)).toEqual([site.include]);
  expect([site.read(DATA_COPY), site.read(SECOND_COPY)]).toEqual([REVISION, REVISION]);
});

it('an include of the data directory is changed to the second copy, and other lines stay', async () => {
  const site = siteWith({ files: { [DATA_COPY]: REVISION }, includes: DATA_COPY });
  expect(await up(site)).toEqual([site.include, 'table ip own']);
});

it('R1 lost copies are not replaced by empty ones', async () => {
  const site = siteWith({ includes: DATA_COPY });
  await up(site);
  expect([site.has(DATA_COPY), site.has(SECOND_COPY)]).toEqual([false, false]);
});

it('without rules.managed there are no steps', async () => {
  expect(await bootRulesActions(siteWith({ managed: false, isEnabled: false }))).toEqual([]);
});
