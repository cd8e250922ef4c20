import { expect, it } from 'vitest';
import { Random } from '../../../raft-ts/src/testing/random.ts';
import { bySize, newSeedOr } from '../../../raft-ts/test/size.ts';
import { firstFile, plainScript, textOf } from './drawn-site.ts';
import { DrawnSteps } from './drawn-steps.ts';
import { LoneFirewall, patience } from './lone-firewall.ts';
import { ProbedPath } from './probed-path.ts';

/** Between them, the seeds of the gate have a blocked boot, another program, a rule by hand and an outage. */
const firstSeed = Number(process.env['RAFTWALL_RULES_SEED'] ?? newSeedOr(2));
const count = Number(
  process.env['RAFTWALL_RULES_SEEDS'] ?? bySize({ gate: 4, long: 20, nightly: 200 }),
);
const stepCount = 30;

/** @returns what a firewall without raftwall forwards when it has certain rules */
async function plainFirewall({ namespaces }, onTestFinished) {
  const [namespace, path] = [
    await namespaces.create('plain'),
    await ProbedPath.create(namespaces, 'plain'),
  ];
  onTestFinished(() => path.close());
  await path.attach(namespace);
  const known = new Map();
  return async (rules, programs) => {
    const script = plainScript(rules, programs);
    if (!known.has(script)) {
      await namespace.exec('sh', ['-ec', script]);
      known.set(script, await path.probe());
    }
    return known.get(script);
  };
}

it.for(Array.from({ length: count }, (_, at) => firstSeed + at))(
  'seed %i: after each step, the same packets pass as through a plain firewall',
  async (seed, { onTestFinished }) => {
    const firewall = await LoneFirewall.start(textOf(firstFile));
    const plain = await plainFirewall(firewall, onTestFinished);
    const steps = new DrawnSteps(firewall, new Random(seed));
    const passingWith = (rules = steps.pending ?? steps.confirmed) =>
      steps.isBlocked ? [] : plain(rules, steps.programs);
    const taken = [];
    while (taken.length < stepCount) {
      const name = steps.draw();
      taken.push(name);
      const story = `seed ${seed}: ${taken.join(', ')}`;
      const allowed = [...(await passingWith())];
      const loadedMeanwhile = [];
      steps.onLoaded = (rules = steps.pending) => rules && loadedMeanwhile.push(rules);
      const wasBlocked = steps.isBlocked;
      const passed = await firewall.path
        .probeDuring(() => steps[name]())
        .catch((cause) => {
          throw new Error(`${story}: ${cause.message}`, { cause });
        });
      const expected = await passingWith();
      for (const rules of wasBlocked ? [] : loadedMeanwhile)
        allowed.push(...(await passingWith(rules)));
      expect(
        passed.filter((it) => ![...allowed, ...expected].includes(it)),
        story,
      ).toEqual([]);
      // Only the end of a block and a deadline come after the command has returned.
      const mayLag = wasBlocked || ['boot', 'lostDirectory', 'deadline'].includes(name);
      if (mayLag)
        await expect
          .poll(() => firewall.path.probe(), { ...patience, message: story })
          .toEqual(expected);
      else expect(await firewall.path.probe(), story).toEqual(expected);
    }
  },
);
