import type { Admin, NodeStatus, TrafficJudge } from '@raftwall/replicator';
import type { TcpTransport } from 'raft-ts';
import { unitOf } from '../config/keepalived-unit.ts';
import type { DaemonConfig } from '../config/options.ts';
import { includeDirectoryOf } from '../config/rules-options.ts';
import { usedProtocols } from '../health/compare/used-protocols.ts';
import type { Host } from '../host/host.ts';
import { Decisions } from '../managed-rules/decisions.ts';
import type { RunningInstance } from '../managed-rules/evidence/advert-watch.ts';
import type { MemberLink } from '../managed-rules/evidence/member-links.ts';
import { RulesEvidence } from '../managed-rules/evidence/rules-evidence.ts';
import { serveLocalDirectory } from '../managed-rules/local-directory.ts';
import { rulesTopics } from '../managed-rules/rules-topics.ts';
import type { ControlProtocol } from '../rules/control-packets.ts';
import type { SharedState } from '../settings/shared-state.ts';
import type { Member, Wiring } from './wiring.ts';

interface ChangeParts {
  readonly member: Member;
  readonly host: Host | null;
  readonly judge: TrafficJudge | undefined;
  readonly tcp: TcpTransport;
  readonly shared: SharedState;
  readonly node: Pick<Admin, 'status' | 'moves'>;
}

/** The steps of a change of the rules that load nothing: the includes, the evidence and the decision. */
export function serveRulesChanges(wiring: Wiring, parts: ChangeParts): void {
  const { config, configFile, clock, stops } = wiring;
  const { member, host, judge, tcp, shared, node } = parts;
  const { calls } = member.parts;
  const decisions = new Decisions(() => clock.nowMs());
  calls.serve(rulesTopics.decide, ({ id, decision }) => decisions.decide(id, decision));
  serveLocalDirectory(calls, includeDirectoryOf(configFile), config);
  const links = (): MemberLink[] =>
    member.parts.consensus
      .status()
      .members.flatMap(({ id }) => tcp.dialledOf(id).map((address) => ({ member: id, address })));
  const evidence = new RulesEvidence({
    node: config().node.id,
    calls,
    links,
    firewall:
      host && judge
        ? {
            watchSessions: async (id) => judge.watchRules(id, await node.moves.holdForRules(id)),
            ruleset: host.ruleset,
            instances: () => runningInstances(config(), host, node.status()),
            protocols: () => neededProtocols(host, links()),
          }
        : null,
    warn: (message) => warnOfRules(wiring, message),
    onChange: () => shared.pendingRules.refresh(),
  });
  stops.push(() => evidence.stop());
}

/** Logs it, and adds it to the timeline. */
export function warnOfRules({ logger, timeline }: Wiring, message: string): void {
  logger.warn(message);
  timeline.store.add({ kind: 'settings', topic: 'rules evidence', severity: 'warning', message });
}

function runningInstances(
  { vrrp }: DaemonConfig,
  host: Host,
  { groups }: NodeStatus,
): RunningInstance[] {
  const conf = host.vrrp.conf();
  if (vrrp === null || conf === null) return [];
  return vrrp.groups.flatMap((group) => {
    const state = groups.find(({ name }) => name === group.name)?.local?.vrrp?.state;
    if (state !== 'MASTER' && state !== 'BACKUP') return [];
    return unitOf(conf, group)
      .instances.filter(({ routerId }) => routerId !== undefined)
      .map((instance) => ({ instance, isMaster: state === 'MASTER' }));
  });
}

async function neededProtocols(
  host: Host,
  links: readonly MemberLink[],
): Promise<ControlProtocol[]> {
  const vips = host.vrrp.vips()?.map(({ address }) => address) ?? [];
  const addresses = [...vips, ...links.map(({ address }) => address.host)];
  const needsDiscovery = addresses.some((it) => it.includes(':'));
  return [...(await usedProtocols()), ...(needsDiscovery ? (['ICMPv6'] as const) : [])];
}
