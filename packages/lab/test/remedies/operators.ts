import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { type Cluster, type Traffic, tableDifferences, waitFor } from '../../src/index.ts';
import { initAndJoin } from './init-and-join.ts';
import { DATA, Operator } from './operator.ts';

/** A problem, and what an operator does with its remedy. */
export interface RemedyCase {
  /** Starts with the problem's code or the name of the check. */
  readonly name: string;
  /** Causes the problem. @returns the printed remedy */
  readonly cause: (site: Operators) => Promise<string>;
  /** Its groups take the commands or lines from the remedy. The gate matches it against the source, where each variable reads `0`. */
  readonly remedy: RegExp;
  readonly apply: (site: Operators, ...printed: string[]) => Promise<unknown>;
}

/** The operators of a cluster's three firewalls. fw1 has the highest priority, and fw3 the lowest. */
export class Operators {
  readonly cluster: Cluster;
  readonly fw1: Operator;
  readonly fw2: Operator;
  readonly fw3: Operator;
  /** The standbys come first. */
  readonly all: readonly Operator[];
  /** The first directory in the daemons' `PATH`. */
  readonly bin: string;
  traffic!: Traffic;

  constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.fw1 = new Operator(cluster, 1);
    this.fw2 = new Operator(cluster, 2);
    this.fw3 = new Operator(cluster, 3);
    this.all = [this.fw3, this.fw2, this.fw1];
    this.bin = join(cluster.directory, 'bin');
  }

  async start(): Promise<void> {
    const { cluster, fw1, fw2, fw3 } = this;
    mkdirSync(this.bin);
    vi.stubEnv('PATH', `${this.bin}:${process.env['PATH']}`);
    this.traffic = await initAndJoin(cluster, [fw1, fw2, fw3]);
    await this.expectHealthy();
  }

  /** Does the work on one firewall at a time. */
  async onEach(work: (firewall: Operator) => Promise<unknown>): Promise<void> {
    for (const firewall of this.all) {
      await work(firewall);
      const isReady = async (): Promise<true | null> =>
        (await firewall.client.status()).ready || null;
      await waitFor(`${firewall.id} is ready`, isReady, { intervalMs: 200 });
    }
  }

  /** Types commands that end with `raftwall reset`, and then the steps that it prints. */
  async rejoin(firewall: Operator, commands: readonly string[], member = this.fw1): Promise<void> {
    const steps = await firewall.type(...commands);
    expect(existsSync(firewall.path(`${DATA}/keepalived/ready`))).toBe(true);
    await waitFor(
      `${member.id} has a quorum`,
      async () => (await member.client.status()).quorum || null,
    );
    const isListed = (await member.client.status()).members.some(({ id }) => id === firewall.id);
    let token = '';
    for (const [, place = '', command = ''] of steps.matchAll(/^ +\d\. (.*?): (.*)$/gm)) {
      if (place.includes('if it still lists') && !isListed) continue;
      const operator = place === 'Here' ? firewall : member;
      const isJoin = command.startsWith('raftwall join');
      const output = await (isJoin ? operator.join(command, token) : operator.type(command));
      token = /\S{40,}/.exec(output)?.[0] ?? '';
    }
  }

  /** `status` and `doctor` report nothing, every kernel has the MASTER's flows, and all sessions work. */
  async expectHealthy(): Promise<void> {
    const probe = async (): Promise<true> => {
      for (const { client } of this.all) {
        const { problems, standbys } = (await client.status()).health!;
        if (problems.length > 0) throw new Error(problems.map((it) => it.message).join(' '));
        expect(standbys).toHaveLength(2);
      }
      const lacking = (await tableDifferences(this.cluster)).filter((it) =>
        it.includes('ESTABLISHED'),
      );
      const found = [...lacking, ...(await this.fw3.troubles()).map((it) => it.found)];
      if (found.length > 0) throw new Error(found.slice(0, 5).join('; '));
      return true;
    };
    await waitFor('the cluster is healthy', probe, { intervalMs: 200 });
    await this.traffic.assertSurvival();
  }
}
