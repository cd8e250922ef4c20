import { pluralText, type RulesResult } from '@raftwall/admin-api/client';
import { differenceLines } from './settings-text.ts';

type Traffic = NonNullable<RulesResult['traffic']>;

/** The result of a change of the rules, or of its confirmation or cancellation. */
export function rulesLines(result: RulesResult): string[] {
  const { warnings, traffic, drift = [] } = result;
  return [
    ...drift.flatMap((it) => driftLines(it, 'This change replaces them')),
    ...warnings.map((it) => `warning: ${it}`),
    ...(traffic ? trafficLines(traffic) : []),
    ...memberLines(result),
    outcomeOf(result),
  ];
}

/** The result of `rules diff`. */
export function diffLines(result: RulesResult): string[] {
  const { changed, differences, drift = [], warnings, members } = result;
  const checkers = members.flatMap(({ id, reachable }) => (reachable ? id : [])).join(', ');
  return [
    ...differences.flatMap(differenceLines),
    ...drift.flatMap((it) => driftLines(it, 'raftwall rules apply replaces them')),
    ...warnings.map((it) => `warning: ${it}`),
    ...memberLines(result),
    changed ? `Checked on ${checkers}. Nothing was changed.` : outcomeOf(result),
  ];
}

function driftLines(
  { members, lines }: NonNullable<RulesResult['drift']>[number],
  effect: string,
): string[] {
  return [`Changes outside raftwall on ${members.join(', ')}. ${effect}:`, ...lines, ''];
}

function memberLines({ members, cancelled }: RulesResult): string[] {
  return members.flatMap(({ id, reachable, error }) => {
    if (error !== null) return `error: ${id}: ${error}`;
    if (reachable || cancelled) return [];
    return `${id} is unreachable and was not checked. It loads the confirmed rules when it returns.`;
  });
}

function outcomeOf({ revision, changed, committed, cancelled, secondsLeft }: RulesResult): string {
  if (cancelled) return 'The change is cancelled, and the firewalls return to their earlier rules.';
  if (committed) return `The rules are confirmed as revision ${revision}.`;
  if (!changed) return `No change: these are the rules of revision ${revision}.`;
  if (secondsLeft === 0) return 'The time is over, so each firewall returns to its earlier rules.';
  return `The rules are loaded. Without a confirmation, each firewall returns to its earlier rules in ${secondsLeft} s.`;
}

function trafficLines(traffic: Traffic): string[] {
  const lines = traffic.flatMap(({ node, sessions, stopped, servers, error }) => {
    if (error !== null) return `warning: ${error}`;
    if (sessions + servers.length === 0) return [];
    const count = `${node}: ${stopped} of ${pluralText(sessions, 'live session')} in its sample stopped.`;
    const ports = servers.map((it) => it.replace(' ', ' port ')).join(', ');
    return servers.length === 0 ? count : `${count} Traffic has stopped to ${ports}.`;
  });
  return lines.length > 0 ? lines : ['There were no live sessions to judge the rules by.'];
}
