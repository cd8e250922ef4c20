import { statSync } from 'node:fs';
import { dirname } from 'node:path';
import type { KeepalivedConf } from '@raftwall/keepalived/conf';
import type { NodeStatus } from '@raftwall/replicator';
import { offLoop } from '../../config/config-thread.ts';
import type { DaemonConfig, VrrpOptions } from '../../config/options.ts';
import type { RulesetTexts } from '../../rules/rule-lines.ts';
import { withOneIpvsFinding } from '../kernel/ipvs-checks.ts';
import { hostChecksFor } from './check-list.ts';
import type { Finding } from './finding.ts';
import type { Host } from './host.ts';
import { type HostCheck, type Inputs, runChecks, type Watched } from './host-check.ts';
import { RepeatedCheck } from './repeated-check.ts';
import { siteOf, vrrpInForce } from './site.ts';

/** What the daemon has read already. Each object stays the same until its content changes. */
export interface CheckInputs {
  readonly config: DaemonConfig;
  readonly status: Pick<NodeStatus, 'node' | 'members'> | null;
  /** null if keepalived is not running, or if the daemon cannot read its files. */
  readonly conf: KeepalivedConf | null;
  readonly rules: RulesetTexts | null;
  /** As the kernel granted it. */
  readonly eventBufferBytes: number;
}

/** The inode of each netfilter socket. conntrackd cannot start or exit without changing them. */
const netfilterSocket = /^\S+ +12 .* (\d+) *$/gm;

/** `doctor`'s checks of this machine, for the daemon. While nothing changes, a run only reads a few files in /proc. */
export class ContinuousChecks {
  readonly #host: Host;
  readonly #repeated = new Map<HostCheck, RepeatedCheck>();
  #ofConfig: Inputs = {};

  constructor(host: Host) {
    this.#host = host;
  }

  async run(read: CheckInputs): Promise<readonly Finding[]> {
    const host = this.#host;
    const inputs = await this.#inputsOf(read);
    const watched = read.config.node.witness ? null : await watchedOf(read, host);
    const findings: Finding[] = [];
    for (const check of hostChecksFor(read.config)) {
      if (check.isDoctorOnly || (check.needsRoot && !host.isRoot)) continue;
      const repeated = this.#repeated.get(check) ?? new RepeatedCheck();
      this.#repeated.set(check, repeated);
      const values: unknown[] = [];
      for (const name of check.inputs) values.push(inputs[name]);
      for (const name of check.optionalInputs ?? []) values.push(inputs[name]);
      for (const name of check.watches ?? []) values.push(watched?.[name]);
      findings.push(...(await repeated.findings(values, () => runChecks([check], inputs, host))));
    }
    return withOneIpvsFinding(findings);
  }

  async #inputsOf({ config, status, conf, rules, eventBufferBytes }: CheckInputs): Promise<Inputs> {
    if (config !== this.#ofConfig.config) {
      const warnings = await offLoop('configWarnings', config);
      this.#ofConfig = { config, warnings, vrrp: vrrpInForce(config) };
    }
    return { ...this.#ofConfig, conf, rules, eventBufferBytes, ...siteOf(status, conf) };
  }
}

/** For each, a value that changes with it. */
async function watchedOf(
  { config, status, conf }: CheckInputs,
  host: Host,
): Promise<Record<Watched, unknown>> {
  const table = (await host.read('/proc/net/netlink')) ?? '';
  const vrrp = vrrpInForce(config);
  return {
    proc: Symbol('always new'),
    sockets: Array.from(table.matchAll(netfilterSocket), ([, inode]) => inode)
      .sort()
      .join(),
    permissions: vrrp && conf && permissionsOf(vrrp),
    addresses: status?.members.find(({ id }) => id === status.node)?.addresses?.join(),
  };
}

/** Writes change the times of the FIFO and the track files, so those do not count. */
function permissionsOf({ fifo, groups }: VrrpOptions): string {
  const directories = [fifo, ...groups.map(({ trackFile }) => trackFile)].map((it) => dirname(it));
  return [...new Set([fifo, ...directories, '/etc/passwd'])].map(accessOf).join();
}

function accessOf(path: string): string {
  try {
    const { ino, uid, gid, mode } = statSync(path);
    return `${ino} ${uid} ${gid} ${mode}`;
  } catch {
    return '';
  }
}
