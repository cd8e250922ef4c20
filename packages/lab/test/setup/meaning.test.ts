import { once } from 'node:events';
import { rmSync } from 'node:fs';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  KeepalivedModel,
  type Site,
  sites,
  siteText,
} from '../../../cli/test/support/vrrp-sites.ts';
import { waitFor } from '../../src/index.ts';
import { withMachines } from '../support/with-cluster.ts';
import { Machine } from './machine.ts';

const KEEPALIVED = 'etc/keepalived/keepalived.conf';

type Check = Site['checks'][number];

const check = (kind: Check['kind'], weight: number, on: Check['on'] = 'both'): Check => {
  return { kind, weight, on, reverse: false, isInline: false };
};
const site = (layout: Site['layout'], priority: number, ...checks: readonly Check[]): Site => {
  return { layout, nopreempt: false, checks, priorities: [priority] };
};

const hardSites = [
  site('single', 200, check('script', 50), check('script', 50), check('interface', -253)),
  site('single', 255, check('script', -20), check('file', 1), check('interface', -30)),
  site('group', 150, check('script', -20), check('file', 1), check('interface', -30)),
  site('group', 150, check('script', 20, 'group'), check('bfd', -7), check('process', -30)),
  site('loose', 100, check('script', 0, 'VI_0'), { ...check('file', 9), reverse: true }),
];

function complaints(machine: Machine): Promise<string[]> {
  const command = `keepalived -t -f ${machine.path(KEEPALIVED)} 2>&1 | sed 's/Line [0-9]*//'`;
  return machine.namespace.exec('sh', ['-c', command]).then((text) => text.split('\n'));
}

/** The real keepalived must have the model's priorities, with no check up and with all that can be. */
async function expectPriorities(
  machine: Machine,
  { checks, layout }: Site,
  model: KeepalivedModel,
  max: number,
): Promise<void> {
  const set = async (value: number): Promise<void> => {
    for (const i of checks.keys()) {
      machine.write(`c${i}`, `${value}\n`);
      await machine.namespace.exec('ip', ['link', 'set', `c${i}`, value ? 'up' : 'down']);
    }
  };
  await set(0);
  const pids = ['pid', 'vrrp_pid', 'bfd_pid'].flatMap((it) => [`--${it}`, machine.path(it)]);
  const args = ['--dont-fork', '--no-syslog', '--use-file', machine.path(KEEPALIVED), ...pids];
  const child = machine.namespace.spawn('env', [`TMPDIR=${machine.root}`, 'keepalived', ...args]);
  await waitFor('keepalived runs', () => machine.read('vrrp_pid') || null);
  const dumped = (): number[] => {
    for (const name of ['ready', 'ready-group1', 'ready-group2']) {
      machine.write(`var/lib/raftwall/keepalived/${name}`, '1\n');
    }
    child.kill('SIGUSR1');
    const parts = machine.read('keepalived.data').split(' VRRP Instance = ').slice(1);
    return parts.map((it) =>
      / State = (\w+)/.exec(it)?.[1] === 'FAULT'
        ? 0
        : Number(/Effective priority = (\d+)/.exec(it)?.[1]),
    );
  };
  for (const value of [0, 1]) {
    await set(value);
    machine.write('keepalived.data', '');
    const results = (name: string): number =>
      /process|bfd/.test(checks[Number(name.slice(1))]!.kind) ? 0 : value;
    const names = layout === 'single' ? ['VI_0'] : ['VI_0', 'VI_1'];
    const options = {
      timeout: 8_000,
      interval: 200,
      message: `checks at ${value} in\n${machine.read(KEEPALIVED)}`,
    };
    await expect
      .poll(dumped, options)
      .toEqual(names.map((it) => Math.min(max, model.priority(it, results))));
  }
  child.kill();
  await once(child, 'exit');
}

it('H4, H5: the real keepalived has the same priorities after init, and no new complaint', () =>
  withMachines({}, async (cluster) => {
    const kept = sites.filter(
      ({ nopreempt, checks, priorities: [first = 0] }) =>
        !nopreempt &&
        checks.length > 1 &&
        first >= 50 &&
        checks.every(({ weight }) => Math.abs(weight) <= 60),
    );
    const queue = [...hardSites, ...fc.sample(kept, { seed: 1, numRuns: 7 })].values();
    const work = async (machine: Machine): Promise<void> => {
      for (const n of [0, 1, 2]) {
        await machine.namespace.exec(
          'ip',
          `link add p${n} up type veth peer name c${n}`.split(' '),
        );
      }
      for (const one of queue) {
        rmSync(machine.root, { recursive: true, force: true });
        for (const n of [0, 1, 2]) machine.write(`c${n}`, '0\n');
        const text = siteText(one, one.priorities[0]!, machine.root);
        machine.write(KEEPALIVED, text.replaceAll('router_id 5', `router_id ${machine.id.at(-1)}`));
        const [model, known] = [new KeepalivedModel(text), await complaints(machine)];
        await expectPriorities(machine, one, model, 255);
        await machine.raftwall('init', '--name', 'edge', ...machine.own, '--no-start');
        expect(known).toEqual(expect.arrayContaining(await complaints(machine)));
        await expectPriorities(machine, one, model, 254);
      }
    };
    await Promise.all([1, 2, 3].map((n) => work(new Machine(cluster, n))));
  }));
