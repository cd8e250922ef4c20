import { statSync } from 'node:fs';
import { dirname } from 'node:path';
import type { KeepalivedConf } from '@raftwall/keepalived/internal';
import type { NodeStatus } from '@raftwall/replicator';
import { offLoop } from '../../config/config-thread.ts';
import type { DaemonConfig } from '../../config/options.ts';
import { configWarning } from '../config/config-checks.ts';
import { keepalivedChecks } from '../keepalived/keepalived-checks.ts';
import { keepalivedRealtimeChecks } from '../keepalived/keepalived-realtime-checks.ts';
import { keepalivedUserChecks } from '../keepalived/keepalived-user-checks.ts';
import { selinuxChecks } from '../keepalived/selinux-checks.ts';
import { conntrackdChecks } from '../kernel/conntrackd-checks.ts';
import { ipvsChecks, withOneIpvsFinding } from '../kernel/ipvs-checks.ts';
import { conntrackChecks, grantedBufferCheck } from '../kernel/kernel-checks.ts';
import { type QueueRules, queueChecks, queueRules } from '../ruleset/queue-checks.ts';
import { movableChecks } from '../ruleset/ruleset-checks.ts';
import type { Finding } from './finding.ts';
import type { Host } from './host.ts';
import { RepeatedCheck } from './repeated-check.ts';
import { siteOf } from './site.ts';

/** What the daemon has read already. Each object stays the same until its content changes. */
export interface CheckInputs {
  readonly config: DaemonConfig;
  readonly status: Pick<NodeStatus, 'node' | 'members'> | null;
  /** null if keepalived is not running, or if the daemon cannot read its files. */
  readonly conf: KeepalivedConf | null;
  readonly rules: { readonly nft: string; readonly saved: Readonly<Record<string, string>> } | null;
  /** As the kernel granted it. */
  readonly eventBufferBytes: number;
}

/** The inode of each netfilter socket. conntrackd cannot start or exit without changing them. */
const netfilterSocket = /^\S+ +12 .* (\d+) *$/gm;

/** `doctor`'s checks of this machine, for the daemon. While nothing changes, a run only reads a few files in /proc. */
export class ContinuousChecks {
  readonly #host: Host;
  readonly #config = new RepeatedCheck();
  readonly #keepalived = new RepeatedCheck();
  readonly #access = new RepeatedCheck();
  readonly #rules = new RepeatedCheck();
  readonly #conntrackd = new RepeatedCheck();
  readonly #queueReaders = new RepeatedCheck();
  readonly #queues = new WeakMap<object, QueueRules>();

  constructor(host: Host) {
    this.#host = host;
  }

  async run({
    config,
    status,
    conf,
    rules,
    eventBufferBytes,
  }: CheckInputs): Promise<readonly Finding[]> {
    const host = this.#host;
    const warnings = await this.#config.findings([config], async () =>
      (await offLoop('warningsOf', config)).map(configWarning),
    );
    if (config.node.witness) return warnings;
    const { arePrioritiesKnown, elsewhere } = siteOf(status, conf);
    const table = (await host.read('/proc/net/netlink')) ?? '';
    const sockets = Array.from(table.matchAll(netfilterSocket), ([, inode]) => inode)
      .sort()
      .join();
    const own = status?.members.find(({ id }) => id === status.node)?.addresses;
    return withOneIpvsFinding([
      ...(await conntrackChecks(host, config)),
      ...(await ipvsChecks(host)),
      ...grantedBufferCheck(config.node.id, config.kernel.eventBufferBytes, eventBufferBytes),
      ...(await this.#conntrackd.findings([config, sockets], () => conntrackdChecks(host, config))),
      ...(await this.#keepalived.findings([config, conf, arePrioritiesKnown], () =>
        conf === null || !config.kernel.apply
          ? []
          : keepalivedChecks(conf, config, arePrioritiesKnown),
      )),
      ...(await this.#accessChecks(config, conf)),
      ...(await this.#rules.findings([config, rules, `${own} ${elsewhere}`], () => {
        const text = [...Object.values(rules?.saved ?? {}), rules?.nft].join('\n');
        return movableChecks(text, host, { config, elsewhere });
      })),
      ...(await this.#queueChecks(config, rules, sockets)),
      ...warnings,
    ]);
  }

  /** A program that reads a queue has a netfilter socket, so `sockets` shows its restart. */
  async #queueChecks(
    config: DaemonConfig,
    rules: CheckInputs['rules'],
    sockets: string,
  ): Promise<readonly Finding[]> {
    if (rules === null) return [];
    const queues = this.#queues.get(rules) ?? (await queueRules(rules));
    this.#queues.set(rules, queues);
    return await this.#queueReaders.findings([config, queues, sockets], () =>
      queueChecks(queues, this.#host, config.comparison?.ignore ?? []),
    );
  }

  /** These run programs. Writes change the times of the FIFO and the track files, so those are no input. */
  async #accessChecks(
    { vrrp, kernel }: DaemonConfig,
    conf: KeepalivedConf | null,
  ): Promise<readonly Finding[]> {
    if (vrrp === null || conf === null || !kernel.apply) return [];
    const files = [vrrp.fifo, ...vrrp.groups.map(({ trackFile }) => trackFile)];
    const paths = new Set([vrrp.fifo, ...files.map((file) => dirname(file)), '/etc/passwd']);
    return await this.#access.findings([vrrp, conf, [...paths].map(accessOf).join()], async () => [
      ...(await keepalivedUserChecks(conf, vrrp, this.#host)),
      ...(await keepalivedRealtimeChecks(conf, this.#host)),
      ...(await selinuxChecks(files, this.#host)),
    ]);
  }
}

function accessOf(path: string): string {
  try {
    const { ino, uid, gid, mode } = statSync(path);
    return `${ino} ${uid} ${gid} ${mode}`;
  } catch {
    return '';
  }
}
