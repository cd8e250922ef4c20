import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { plan, Site, waitFor } from '../../src/index.ts';
import { DebianRoots } from './debian-roots.ts';
import type { Machine } from './machine.ts';
import type { Step } from './readme.ts';

/** What a firewall has before raftwall: its rules. The lab has set its addresses and forwarding. */
export const OWN_RULES = `cp /usr/share/doc/raftwall/examples/firewall/testcase.nft /etc/nftables.conf
  systemctl enable --now nftables`;

/** One fresh Debian for all tests of a file. */
export function sharedRoots(): () => DebianRoots {
  let roots: DebianRoots;
  beforeAll(() => {
    roots = new DebianRoots();
    roots.install();
  }, 600_000);
  afterAll(() => roots.remove());
  return () => roots;
}

/** Fresh Debian machines `fw1`, `fw2`… between the lab's hosts, for one test. */
export class DebianSite extends Site {
  /** Those with power. */
  readonly machines = new Map<string, Machine>();
  readonly #roots: DebianRoots;
  readonly #isBare: boolean;
  #token = '';

  private constructor(parts, roots: DebianRoots, isBare: boolean) {
    super(parts);
    this.#isBare = isBare;
    this.#roots = roots;
  }

  /** @param isBare The lab sets no link, address or sysctl of a firewall, and that keeps its MAC addresses through a reboot. */
  static async create(
    roots: DebianRoots,
    count: number,
    { isBare = false } = {},
  ): Promise<DebianSite> {
    const site = await Site.build((parts) => new DebianSite(parts, roots, isBare));
    onTestFinished(async ({ task }) => {
      site.remove();
      if (task.result?.state === 'fail') console.error(roots.logs());
      await roots.removeMachines();
    });
    const names = Array.from({ length: count }, (_, at) => `fw${at + 1}`);
    for (const name of names) roots.add(name);
    for (const name of names) await site.powerOn(name);
    return site;
  }

  on(name: string): Machine {
    return this.machines.get(name)!;
  }

  /** Boots a machine with a fresh disk. It may take the place of one without power. */
  async addBlank(name: string): Promise<Machine> {
    this.#roots.add(name);
    await this.powerOn(name);
    return this.on(name);
  }

  /** @param deadLink a wire that has no carrier */
  async powerOn(name: string, deadLink?: 'members'): Promise<void> {
    const [{ topology }, index] = [this, Number(name.slice(2))];
    const namespace = await (this.#isBare
      ? topology.addBareFirewall(index)
      : topology.addFirewall(index));
    if (deadLink) await topology.setLink(index, deadLink, 'down');
    this.machines.set(name, await this.#roots.boot(name, namespace));
  }

  async powerOff(name: string): Promise<void> {
    const machine = this.on(name);
    this.machines.delete(name);
    await this.topology.removeFirewall(Number(name.slice(2)), machine.namespace, this.#isBare);
    await machine.ended();
  }

  /** systemd stops every service first. */
  async shutDown(name: string): Promise<void> {
    await this.on(name).run(
      'systemd-run --quiet --on-active=100ms --timer-property=AccuracySec=1ms systemctl poweroff',
    );
    await this.on(name).ended();
    await this.powerOff(name);
  }

  /** Types a step. `raftwall join` gets the last token that was created. @returns the output of each machine */
  async take({ where, script }: Step): Promise<string[]> {
    const machines = where === 'every' ? [...this.machines.values()] : [this.on(where)];
    const answers = script.includes('raftwall join') ? [this.#token, 'y'] : ['y'];
    const outputs = await Promise.all(machines.map((machine) => machine.run(script, answers)));
    this.#token = /^rw1\.\S+/m.exec(outputs[0]!)?.[0] ?? this.#token;
    return outputs;
  }

  /** The firewall that has the VIP and is the active node of a cluster with a quorum. */
  activeHolder(): Promise<string> {
    const find = async (): Promise<string | null> => {
      for (const [name, machine] of this.machines) {
        const addresses = await machine.namespace.exec('ip', ['-br', 'address', 'show', 'eth1']);
        if (!addresses.includes(plan.virtualLeft)) continue;
        const { quorum, active } = await machine.status();
        if (quorum && active === name) return name;
      }
      return null;
    };
    return waitFor('the firewall with the VIP is the active node', find, { intervalMs: 200 });
  }

  everyKernelHas(sessions: number): Promise<true> {
    const list = ['-L', '-p', 'tcp', '--dport', `${plan.echoPort}`];
    return waitFor(`every kernel has ${sessions} sessions`, async () => {
      const machines = [...this.machines.values()];
      const lists = await Promise.all(machines.map((it) => it.namespace.exec('conntrack', list)));
      return lists.every((text) => text.match(/ESTABLISHED/g)?.length === sessions) || null;
    });
  }
}

/** @returns Checks the long sessions, and at the end those that have kept opening. */
export async function startTraffic(site) {
  const traffic = await site.openSessions({ sessions: 50 });
  const arrivals = await site.keepOpening({ perSecond: 5 });
  return {
    expectAlive: () => traffic.assertSurvival(),
    expectNoneLost: async () => expect((await arrivals.settle()).dead).toEqual([]),
  };
}

export const health = (machine) =>
  expect.poll(async () => (await machine.status()).health, { interval: 500, timeout: 60_000 });
