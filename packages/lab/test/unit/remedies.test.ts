import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { problemKinds } from '../../../replicator/src/health/registry/problems.ts';
import { remedyCases } from '../remedies/cases.ts';
import { isApplicable, remediesInSource } from '../remedies/printed-remedies.ts';

const cases = Object.values(remedyCases).flat();

/** The part `setup` applies the remedies that repair keepalived.conf. */
const setup = join(import.meta.dirname, '../setup');
const setupTest = readdirSync(setup)
  .filter((name) => name.endsWith('.test.ts'))
  .map((name) => readFileSync(join(setup, name), 'utf8'))
  .join();
/** This one needs power cuts. test/ended/bans.test.ts applies its remedy. */
const afterPowerCuts = 'old-sets-used';
/** These need systemd. test/walk/reboot.test.ts and boot-rules.test.ts apply their remedies. */
const withSystemd = ['service-not-enabled', 'rules-not-loaded', 'boot-rules-differ'];
/** This one needs `rules.managed`. test/rules/drift.test.ts applies its remedy. */
const withManagedRules = 'rules-drift';
/** This one needs live sessions that fail. test/moves/bad-moves.test.ts applies its remedy. */
const afterBadMove = 'move-failed';
/** The lab's kernel has no SELinux. test/package/selinux.test.ts checks the module that this command loads. */
const selinux = /^semodule /;
/** These need IPVS or the mode strict. cli/test/unit/host-remedies.test.ts applies them to files. */
const onFiles = /^add lvs_sync_daemon|^set weight 0 reverse|^add nopreempt/;
/** These change the whole host, not a network namespace. The same test applies them to a mock. */
const hostWide =
  /sysctl -w \S+(conntrack_max|buckets|rmem_max)=|modprobe nf_conntrack|timedatectl set-ntp/;

it('each problem whose remedy has a command or lines has a case in test/remedies', () => {
  const untested = Object.entries(problemKinds)
    .filter(
      ([code]) => ![afterPowerCuts, ...withSystemd, withManagedRules, afterBadMove].includes(code),
    )
    .filter(([code, { remedy }]) => isApplicable(remedy) && !setupTest.includes(`repair('${code}'`))
    .filter(
      ([code, { remedy, localCheck }]) =>
        !cases.some(
          (it) => (it.name.startsWith(code) || it.name === localCheck) && it.remedy.test(remedy),
        ),
    );
  expect(untested.map(([code]) => code)).toEqual([]);
});

it('so has each such remedy of doctor, the coverage, the start and the recovery', () => {
  const remedies = remediesInSource().filter(isApplicable);
  expect(remedies.length).toBeGreaterThan(20);
  const untested = remedies.filter(
    (text) =>
      ![hostWide, onFiles, selinux].some((it) => it.test(text)) &&
      !cases.some(({ remedy }) => remedy.test(text)),
  );
  expect([...new Set(untested)]).toEqual([]);
});

it('H7: no remedy empties the data directory, or copies the weights of another cluster', () => {
  const all = [...Object.values(problemKinds).map(({ remedy }) => remedy), ...remediesInSource()];
  const harmful = /empty (\w+ )?data directory|track_file .*keepalived-config|weight 20/i;
  expect(all.filter((text) => harmful.test(text))).toEqual([]);
});

it('no remedy only refers to doctor, or asks to fix the reason', () => {
  const rows = Object.values(problemKinds).flatMap((it) => [
    it,
    ...Object.values(it.reasons ?? {}),
  ]);
  const all = [...rows.flatMap(({ remedy }) => remedy ?? []), ...remediesInSource()];
  const vague = /\bdoctor\b(?! as root)|^fix the (\w+ )?(reason|cause|error|problem)|^see docs/i;
  expect(all.filter((text) => vague.test(text))).toEqual([]);
});
