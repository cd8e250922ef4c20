import { listText } from '../../base/wording.ts';
import type { DrillTraffic } from '../../views/admin-port.ts';
import { type Conclusion, type Stay, type Stop, unforwardedGroup, type Verdict } from './rule.ts';
import { type Side, sides } from './session-history.ts';
import type { WatchedSession } from './watched-session.ts';

/**
 * What moves the traffic.
 *
 * - `scripts`: VRRP, and a notify script of keepalived that may add addresses or routes later.
 * - `free`: the routers may use any firewall, whichever node is active.
 */
export type Mover = 'vrrp' | 'scripts' | 'hook' | 'routes' | 'free';

export interface Scene {
  readonly origin: string;
  readonly target: string;
  readonly mover: Mover;
}

interface Circumstances {
  readonly hasReturned: boolean;
  /** A sentence for a failure, or empty. */
  readonly advice: string;
}

type Row = DrillTraffic['interfaces'][number];

export function untested(target: string, message: string): Conclusion {
  const traffic = { result: 'untested', message, interfaces: [] } as const;
  return { target, traffic, blame: 'none', hasStopped: false };
}

/** Puts the rule's verdict into words. */
export function conclusionOf(
  stay: Stay,
  verdict: Verdict,
  scene: Scene,
  { hasReturned, advice }: Circumstances,
): Conclusion {
  const { origin, target } = scene;
  const stops = verdict.kind === 'failed' ? verdict.stops : stay.stops;
  const isFailed = verdict.kind === 'failed' || verdict.kind === 'lost';
  const interfaces = rowsOf(stay, isFailed ? stops : []);
  const conclude = (result: DrillTraffic['result'], ...sentences: string[]): Conclusion => ({
    target,
    traffic: { result, message: sentences.filter(Boolean).join(' '), interfaces },
    blame: isFailed ? verdict.blame : 'none',
    hasStopped: stops.length > 0,
  });
  switch (verdict.kind) {
    case 'works': {
      const open = interfaces.filter(({ result }) => result === 'untested');
      if (open.length === 0) {
        const text = `Live sessions went on through ${target} in both directions, on each interface that had some.`;
        return conclude('passed', text);
      }
      const why = [...stay.states.values()].includes('behind')
        ? `the neighbors kept sending it to ${origin}`
        : 'the sessions paused or closed during the move';
      const names = listText([...new Set(open.map(({ name }) => name))]);
      return conclude('untested', `There was no traffic to judge by on ${names}: ${why}.`);
    }
    case 'failed':
      return conclude('failed', causeText(stay, stops, scene, hasReturned), advice);
    case 'lost':
      return verdict.blame === 'none'
        ? conclude(
            'failed',
            `Most sessions stopped when they moved to ${target}, and have not resumed on ${origin}. A server or a link may have failed at the same time, so check those first.`,
            advice,
          )
        : conclude(
            'failed',
            `${target} received the packets of most sessions without forwarding them, and those sessions have ended. Check its rules for one that rejects them.`,
          );
    case 'unclear': {
      const text = `Some ${groupsText(stops)} stopped when they moved to ${target}, which may be chance.`;
      return { ...conclude('untested', text), nextTry: verdict.nextTry };
    }
  }
}

/** One row for each interface and address family. */
function rowsOf({ states }: Stay, failures: readonly Stop[]): Row[] {
  const failed = new Set(failures.flatMap(({ sessions }) => sessions));
  const rows = new Map<string, Row>();
  for (const [session, state] of states) {
    const { family, interfaces } = session.live;
    for (const name of new Set(interfaces)) {
      const key = `${name} ${family}`;
      const before = rows.get(key) ?? { sessions: 0, continued: 0, result: 'untested' };
      const continued = before.continued + Number(state === 'goes-on');
      const hasFailed = before.result === 'failed' || failed.has(session);
      const otherwise = continued > 0 ? 'passed' : 'untested';
      const result = hasFailed ? 'failed' : otherwise;
      rows.set(key, { name, family, sessions: before.sessions + 1, continued, result });
    }
  }
  return [...rows.keys()].sort().map((key) => rows.get(key)!);
}

/** Names the symptom that says most about the cause. */
function causeText(stay: Stay, stops: readonly Stop[], scene: Scene, hasReturned: boolean): string {
  const { origin, target } = scene;
  const sessions = stops.flatMap((it) => it.sessions);
  const what = groupsText(stops);
  const namesWhere = (shows: (session: WatchedSession, side: Side) => boolean): string => {
    const names = sessions.flatMap((it) =>
      sides.filter((side) => shows(it, side)).map((side) => interfaceName(it, side, target)),
    );
    return names.length === 0 ? '' : listText([...new Set(names)].sort());
  };
  const unforwarded = namesWhere((it, side) => it.isUnforwarded(side));
  if (unforwarded)
    return `${target} received the packets of live ${what} on ${unforwarded}, but did not forward them. Check its routes, its rules and rp_filter.`;
  const behind = namesWhere(
    (it, side) => stay.states.get(it) === 'left-behind' && it.target.arrived[side].last === 0,
  );
  if (behind)
    return `A neighbor on ${behind} kept sending to ${origin}, so a crash of ${origin} would break its sessions. ${neighborAdvice(scene)}`;
  const check = `Check the switch port, the VLAN, the MTU and the routes of ${target}, and that the neighbors accept gratuitous ARP.`;
  const unanswered = namesWhere((it, side) => it.isOneWay(side));
  if (unanswered)
    return `${target} forwarded live ${what} to ${unanswered}, but received no answers. ${check}`;
  const resumed = hasReturned ? `, and resumed on ${origin}` : '';
  return `The ${what} on ${namesWhere(() => true)} stalled on ${target}${resumed}. ${check}`;
}

/** If the stopped groups are all of one kind, such as `UDP sessions`, that kind. */
function groupsText(stops: readonly Stop[]): string {
  const kinds = new Set(
    stops.filter(({ group }) => group !== unforwardedGroup).map((it) => it.sessions[0]!.live.kind),
  );
  return kinds.size === 1 ? [...kinds][0]! : 'sessions';
}

function interfaceName(session: WatchedSession, side: Side, target: string): string {
  const [name, onTarget] = [session.live.interfaces[side], session.target.interfaces[side]];
  return onTarget === '' || onTarget === name ? name : `${name} (${onTarget} on ${target})`;
}

function neighborAdvice({ mover, target }: Scene): string {
  if (mover === 'hook') return `Check that the failover hook moves this network to ${target}.`;
  const arp = `If it ignores gratuitous ARP or neighbor advertisements, use a virtual MAC (use_vmac in keepalived.conf).`;
  if (mover === 'routes')
    return `Check that it receives and prefers the routes of ${target}. ${arp}`;
  if (mover === 'scripts')
    return `If a notify script moves this network, check that it sends gratuitous ARP from ${target}. Otherwise check that the neighbor's gateway is a VIP. ${arp}`;
  return `${arp} Otherwise check that its gateway is a VIP, and that the switch port of ${target} works.`;
}
