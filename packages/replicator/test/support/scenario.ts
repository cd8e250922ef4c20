import { Connection } from '../../sim/connection.ts';
import { Invariants } from '../../sim/invariants.ts';
import { drain, transfer, undrain } from '../../sim/operations.ts';
import { Site } from '../../sim/site.ts';
import { World } from '../../sim/world.ts';
import type { VrrpMode } from '../../src/base/options.ts';

/** Time that passes after each command. */
const afterMs = 8_000;

const shown = [
  /^keepalived is (\w+)/,
  /^log: .*?"role":"(\w+)"/,
  /^event: (ready|not ready)$/,
  /^track file is (\d)/,
  /^((?:drain|undrain|transfer \w+) is .*)/,
  /^log: (handing over flows)/,
];

/**
 * Runs a script on three simulated firewalls. It begins with `start MODE [PREFERRED NODE]`. A script is a list of blocks: comments, a command,
 * `----`, and the command's output. A node is given by its name, as `master`, or as `dead`.
 * The output has each node's VRRP states, roles, readiness and track file values in order.
 *
 * @returns the script with the output of this run
 */
export async function runScenario(script: string): Promise<string> {
  const heads = script
    .trim()
    .split('\n\n')
    .map((block) => block.split('\n----')[0]!);
  const commands = heads.map((head) => head.split('\n').at(-1)!.split(' '));
  const changes = new Map<string, string[]>();
  const world = new World(1, (_, source, text) => {
    const [, change] = shown.map((pattern) => pattern.exec(text)).find(Boolean) ?? [];
    if (change === undefined) return;
    changes.set(source, [...(changes.get(source) ?? []), change.replace(/^\d$/, 'track=$&')]);
  });
  const plan = {
    ...{ mode: commands[0]![1] as VrrpMode, firewalls: 3, hasWitness: false, groups: 1 },
    ...{
      priorities: { [commands[0]![2] ?? '']: 101 },
      masquerades: false,
      hasSlowFifo: false,
      dumpMs: 100,
      trailingEntries: 4_096,
    },
  };
  const site = new Site(world, plan, (it) => new Invariants(it));
  const connections: Connection[] = [];
  const each = (act: (machine: Site['machines'][number]) => unknown) => async (ids: string[]) => {
    for (const id of ids) await act(find(id));
  };
  const find = (id: string): Site['machines'][number] => {
    if (id === 'master') return site.owners(0)[0]!;
    return id === 'dead' ? site.machines.find(({ daemon }) => daemon === null)! : site.machine(id);
  };
  const actions: Record<string, (words: string[]) => unknown> = {
    start: () => each((it) => it.boot())(['fw1', 'fw2', 'fw3']),
    boot: each((it) => it.boot()),
    'power-off': each((it) => it.losePower()),
    transfer: each((it) => transfer(it, site)),
    drain: each(drain),
    undrain: each(undrain),
    'block-vrrp': each((it) => Object.assign(it.instances[0]!, { isSplit: true })),
    'unblock-vrrp': each((it) => Object.assign(it.instances[0]!, { isSplit: false })),
    'connect-through': each(({ conntrack, instances }) => {
      if (!instances[0]!.hasVip) throw new Error('connect-through: this firewall has no VIP');
      const id = connections.length + 1;
      const connection = new Connection(
        id,
        { group: 0, isTcp: true, client: id, port: 2_000 + id },
        0,
      );
      connection.open(conntrack);
      connections.push(connection);
    }),
  };
  const blocks: string[] = [];
  await world.run(async () => {
    for (const [at, [name, ...words]] of commands.entries()) {
      await actions[name!]!(words);
      await world.sleep(afterMs);
      const lines = [...changes].sort().map(([id, list]) => `${id}: ${list.join(', ')}`);
      changes.clear();
      const count = ({ conntrack }: Site['machines'][number]) =>
        connections.filter((it) => it.entryIn(conntrack)).length;
      const owners = site.owners(0).map(({ id }) => id);
      const kernels = site.machines.map((it) => `${it.id} ${count(it)}`).join(', ');
      lines.push(
        `VIP: ${owners.join(' and ') || 'nowhere'}. Of ${connections.length} connections: ${kernels}.`,
      );
      blocks.push(`${heads[at]}\n----\n${lines.join('\n')}\n`);
    }
  });
  return blocks.join('\n');
}
