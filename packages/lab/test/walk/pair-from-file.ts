import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { parseDocument } from 'yaml';
import { DebianSite, health, OWN_RULES } from './debian-site.ts';
import { blockOf, quoted, stepsOf } from './readme.ts';

export const AS_CODE = 'docs/operations/as-code.md';
export const CONFIG = '/etc/raftwall/raftwall.yaml';
const SECRET = '/etc/raftwall/secret';
export const UP = quoted(AS_CODE, 'raftwall up');
export const INSTALL = stepsOf('README.md')[0].script;

export const readOn = (machine, path) => readFileSync(join(machine.root, path), 'utf8');
export const writeOn = (machine, path, text) => writeFileSync(join(machine.root, path), text);
export const onEvery = (site, script) => site.take({ where: 'every', script });

export function editYaml(machine, path, edit) {
  const document = parseDocument(readOn(machine, path));
  edit(document);
  writeOn(machine, path, String(document));
}

export async function copySecret(from, to) {
  await to.run(`umask 077; cat >${SECRET}`, [readOn(from, SECRET).trim()]);
}

export async function createSecret(site) {
  await site.take(stepsOf(AS_CODE)[0]);
  await copySecret(site.on('fw1'), site.on('fw2'));
}

/** The first line of `status`. It changes for a moment while the Raft leadership follows the VIPs. */
export const verdict = (machine, script = 'raftwall status') =>
  expect.poll(async () => (await machine.run(script)).split('\n')[0], {
    interval: 500,
    timeout: 5_000,
  });

export async function expectGreen(site) {
  for (const machine of site.machines.values()) {
    await health(machine).toMatchObject({ problems: [], sessionsSafe: true });
    await verdict(machine).toMatch(/Sessions would survive a failure now\.$/);
  }
}

/** Two firewalls with the package and their rules. @param more a line of `apt-get install` that the test will need */
export async function installedPair(roots, more = INSTALL) {
  for (const line of [INSTALL, more]) roots.download(line);
  const site = await DebianSite.create(roots, 2);
  await onEvery(site, INSTALL + OWN_RULES);
  return site;
}

/** The steps of "Set up", for firewalls without a keepalived.conf. */
export async function pairFromFile(roots, more) {
  const site = await installedPair(roots, more);
  for (const machine of site.machines.values()) writeOn(machine, CONFIG, blockOf(AS_CODE, 'yaml'));
  await createSecret(site);
  await onEvery(site, UP);
  await expectGreen(site);
  return site;
}
