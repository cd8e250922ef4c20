import { pluralText, type RulesResult } from '@raftwall/admin-api/client';

type Traffic = NonNullable<RulesResult['traffic']>;

/** The result of `rules apply`, or of its confirmation or cancellation. */
export function rulesLines(result: RulesResult): string[] {
  const { warnings, traffic, members, cancelled } = result;
  return [
    ...warnings.map((it) => `warning: ${it}`),
    ...(traffic ? trafficLines(traffic) : []),
    ...members.flatMap(({ id, reachable, error }) => {
      if (error !== null) return `error: ${id}: ${error}`;
      if (reachable || cancelled) return [];
      return `${id} is unreachable and was not checked. It loads the confirmed rules when it returns.`;
    }),
    outcomeOf(result),
  ];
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
