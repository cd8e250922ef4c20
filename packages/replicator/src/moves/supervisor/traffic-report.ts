import { listText } from '../../base/wording.ts';
import type { DrillInterface, DrillTraffic } from '../../views/admin-port.ts';
import { type InterfaceFinding, isFault, type Mover } from './judgement.ts';

/** When the traffic returns. A hand-over repairs other sessions, so it is undone only if none of those that worked goes on. */
export type Undo = 'any-loss' | 'total-loss' | 'never';

export interface DrillScene {
  readonly origin: string;
  readonly target: string;
  readonly mover: Mover;
  /** Default: `any-loss`. */
  readonly undo?: Undo;
}

export function untested(reason: string): DrillTraffic {
  return { result: 'untested', message: reason, interfaces: [] };
}

/** @param obstacle why the watch was incomplete, if it was */
export function trafficReport(
  findings: readonly InterfaceFinding[],
  scene: DrillScene,
  obstacle: string | null,
): DrillTraffic {
  const interfaces = findings.map(interfaceOf);
  const having = (state: InterfaceFinding['state']): InterfaceFinding[] =>
    findings.filter((it) => it.state === state);
  const textOf = (some: readonly InterfaceFinding[]): string =>
    [...new Set(some.map(({ state }) => state))]
      .map((state) => stateText(state, namesOf(having(state), scene), scene))
      .join(' ');
  const failed = findings.filter(isFault);
  if (failed.length > 0) return { result: 'failed', message: textOf(failed), interfaces };
  const open = having('stayed').length > 0 ? having('stayed') : having('quiet');
  if (obstacle === null && open.length === 0)
    return { result: 'passed', message: textOf(findings), interfaces };
  return { result: 'untested', message: obstacle ?? textOf(open), interfaces };
}

function interfaceOf(finding: InterfaceFinding): DrillInterface {
  const { name, family, sessions, continued, state } = finding;
  const otherwise = state === 'continued' ? 'passed' : 'untested';
  return { name, family, sessions, continued, result: isFault(finding) ? 'failed' : otherwise };
}

function namesOf(findings: readonly InterfaceFinding[], { target }: DrillScene): string {
  const names = findings.map(({ name, nameOnTarget }) =>
    [name, ''].includes(nameOnTarget) ? name : `${name} (${nameOnTarget} on ${target})`,
  );
  return listText([...new Set(names)]);
}

function stateText(state: InterfaceFinding['state'], names: string, scene: DrillScene): string {
  const { origin, target } = scene;
  switch (state) {
    case 'continued':
      return `Live sessions went on through ${target} in both directions, on each interface that had some.`;
    case 'quiet':
      return `There was no traffic to judge by on ${names}: the sessions paused or closed during the move.`;
    case 'stayed':
      return `There was no traffic to judge by on ${names}: the neighbors kept sending it to ${origin}.`;
    case 'dropped':
      return `${target} received the packets of live sessions on ${names}, but did not forward them. Check its routes, its rules and rp_filter.`;
    case 'unanswered':
      return `${target} forwarded live sessions to ${names}, but received no answers. Check its switch port, its VLAN and its routes, and that the neighbors accept gratuitous ARP.`;
    case 'stalled':
      return `The sessions on ${names} stalled on ${target}, and resumed on ${origin}. Check the switch port, the VLAN and the routes of ${target}, and that the neighbors accept gratuitous ARP.`;
    case 'stopped':
      return `The sessions on ${names} stopped when they moved to ${target}, although their hosts work. Check the switch port, the VLAN and the routes of ${target}.`;
    case 'misdirected':
      return `A neighbor on ${names} kept sending to ${origin}, so a crash of ${origin} would break its sessions. ${misdirectedAdvice(scene)}`;
  }
}

function misdirectedAdvice({ mover, target }: DrillScene): string {
  if (mover === 'hook') return `Check that the failover hook moves this network to ${target}.`;
  const arp = `If it ignores gratuitous ARP or neighbor advertisements, use a virtual MAC (use_vmac in keepalived.conf).`;
  if (mover === 'routes')
    return `Check that it receives and prefers the routes of ${target}. ${arp}`;
  if (mover === 'scripts')
    return `If a notify script moves this network, check that it sends gratuitous ARP from ${target}. Otherwise check that the neighbor's gateway is a VIP. ${arp}`;
  return `${arp} Otherwise check that its gateway is a VIP, and that the switch port of ${target} works.`;
}
