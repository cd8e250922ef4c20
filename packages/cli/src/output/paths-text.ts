import type { MemberStatus, NodeStatus } from '@raftwall/admin-api/client';

type Paths = NonNullable<MemberStatus['paths']>;
type State = Paths['interfaces'][number]['state'];

const placesMax = 3;
const labels: readonly (readonly [State, string])[] = [
  ['fails', 'failing'],
  ['untested', 'untested'],
  ['works', 'working'],
];

/** One short line for each reachable firewall. */
export function pathLines(status: NodeStatus): string[] {
  const firewalls = comparedFirewalls(status);
  if (firewalls.length === 0) return [noChecksText(status.node)];
  return firewalls.map(({ id, paths }) =>
    paths ? `${id}: ${resultText(paths)}` : noChecksText(id),
  );
}

/** A sentence without its full stop for each untested place, with the reason. */
export function untestedTexts(status: NodeStatus): string[] {
  const firewalls = comparedFirewalls(status);
  if (firewalls.length === 0) return [noChecksText(status.node)];
  return firewalls.flatMap(({ id, paths }) => {
    if (paths === undefined) return noChecksText(id);
    if (paths.interfaces.length === 0) return `${id}: ${resultText(paths)}`;
    return paths.findings.filter(({ state }) => state === 'untested').map(({ message }) => message);
  });
}

/** A node that runs no checks receives no results either. */
function comparedFirewalls({ members }: NodeStatus): MemberStatus[] {
  if (members.every(({ paths }) => paths === undefined)) return [];
  return members.filter(({ reachable, witness }) => reachable && !witness);
}

function noChecksText(id: string): string {
  return `${id} reports no path checks`;
}

function resultText(paths: Paths): string {
  const parts = labels.flatMap(([state, label]) => {
    const places = placesOf(paths, state);
    const more = places.length > placesMax ? ` and ${places.length - placesMax} more` : '';
    return places.length === 0 ? [] : `${places.slice(0, placesMax).join(', ')}${more} ${label}`;
  });
  return parts.join('; ') || 'no interface to check yet';
}

/** The findings are capped, so an interface may have none. */
function placesOf({ interfaces, findings }: Paths, state: State): string[] {
  return interfaces
    .filter((it) => it.state === state)
    .flatMap(({ name }) => {
      const own = findings.filter((it) => it.interface === name && it.state === state);
      if (own.length === 0 || own.some(({ subject }) => subject === 'interface')) return name;
      return own.map(({ subject, network }) => {
        if (network !== null) return `route to ${network} on ${name}`;
        return `${subject === 'mtu' ? 'MTU' : subject} on ${name}`;
      });
    });
}
