import { expect, it } from 'vitest';
import { OWN_RULES, sharedRoots, startTraffic } from './debian-site.ts';
import {
  AS_CODE,
  CONFIG,
  copySecret,
  createSecret,
  editYaml,
  expectGreen,
  INSTALL,
  installedPair,
  onEvery,
  pairFromFile,
  readOn,
  UP,
  writeOn,
} from './pair-from-file.ts';
import { quoted, stepsOf } from './readme.ts';

const roots = sharedRoots();
const RULES = 'docs/operations/rules.md';
const [bootWithRules, changeRules] = stepsOf(RULES);
const NEW_RULE = 'tcp dport 4711 drop';

function turnRulesOn(site) {
  const key = quoted(RULES, 'rules: { managed: true }');
  return onEvery(site, `echo '${key}' >>${CONFIG}`);
}

async function addRule(site) {
  const editor = site.on(changeRules.where);
  const rules = readOn(editor, quoted(RULES, '/etc/nftables.conf.before-raftwall'));
  writeOn(editor, '/root/site.nft', rules.replace('ct state invalid counter', `${NEW_RULE}\n$&`));
  await site.take(changeRules);
  await expectRule(site);
}

async function expectRule(site) {
  for (const it of await onEvery(site, 'nft list ruleset')) expect(it).toContain(NEW_RULE);
  await expectGreen(site);
}

/** A blank machine gets what the page lists, from the other firewall. */
async function addMachine(site, name, model) {
  const machine = await site.addBlank(name);
  await machine.run(INSTALL + OWN_RULES);
  writeOn(machine, CONFIG, readOn(model, CONFIG));
  await copySecret(model, machine);
  return machine;
}

it('a pair from one file keeps its sessions through new rules, a replacement, a reset, a new secret and a third firewall', async () => {
  const site = await pairFromFile(roots());
  const sessions = await site.openSessions({ sessions: 50 });
  await turnRulesOn(site);
  const [plan] = await onEvery(site, UP);
  expect(plan).toContain('Replace /etc/nftables.conf');
  expect(plan).not.toContain('The files need no change');
  await addRule(site);

  const master = await site.activeHolder();
  const survivor = site.on(master === 'fw1' ? 'fw2' : 'fw1');
  await site.powerOff(master);
  await sessions.assertSurvival();
  const arrivals = await site.keepOpening({ perSecond: 2 });
  await (await addMachine(site, master, survivor)).run(UP);
  await expectRule(site);

  const reset = quoted(AS_CODE, 'raftwall reset --yes');
  await site.on(master).run(`systemctl stop raftwalld\n${reset}\n${UP}`);
  await expectRule(site);

  await createSecret(site);
  for (const machine of site.machines.values()) {
    const third = { id: 'fw3', address: '10.77.0.3' };
    editYaml(machine, CONFIG, (it) => it.addIn(['cluster', 'members'], third));
    await machine.run(UP);
  }
  await (await addMachine(site, 'fw3', survivor)).run(UP);
  await expectRule(site);
  expect((await arrivals.settle()).dead).toEqual([]);
  await site.powerOff(await site.activeHolder());
  await sessions.assertSurvival();
}, 900_000);

it("the tutorial's pair takes the cluster's rules, and is then adopted, with one file on both firewalls", async () => {
  const site = await installedPair(roots());
  for (const step of stepsOf('docs/tutorial.md').slice(2, 4)) await site.take(step);
  await expectGreen(site);
  const traffic = await startTraffic(site);
  await turnRulesOn(site);
  await site.take(bootWithRules);
  await addRule(site);

  await createSecret(site);
  const members = [1, 2].map((it) => ({ id: `fw${it}`, address: `10.77.0.${it}` }));
  for (const machine of site.machines.values()) {
    editYaml(machine, CONFIG, (it) => {
      it.setIn(['peers', 'secretFile'], '/etc/raftwall/secret');
      it.setIn(['cluster', 'members'], members);
    });
  }
  await onEvery(site, UP);
  await expectGreen(site);

  editYaml(site.on('fw1'), CONFIG, (it) => {
    for (const key of ['node', 'peers.tls']) it.deleteIn(quoted(AS_CODE, key).split('.'));
    it.setIn(['api', 'listen'], '0.0.0.0');
  });
  writeOn(site.on('fw2'), CONFIG, readOn(site.on('fw1'), CONFIG));
  await onEvery(site, UP);
  await expectRule(site);

  await site.on('fw1').run(quoted(RULES, 'raftwall rules history'));
  await site.shutDown('fw2');
  await site.powerOn('fw2');
  await expectRule(site);
  await traffic.expectAlive();
  await traffic.expectNoneLost();
}, 900_000);
