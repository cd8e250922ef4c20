import { isDeepStrictEqual } from 'node:util';
import { listText, type Problem, problem } from '@raftwall/replicator';
import { Access, accessKey, accessOn, localHooks } from '../../rules/control-access.ts';
import { type ControlPacket, controlPackets } from '../../rules/control-packets.ts';
import type { Profile, Profiles } from './profile.ts';
import { PROBLEMS_MAX } from './value-differences.ts';

const shownInterfacesMax = 4;

/** Whether it matters which control protocols these firewalls use. */
export function controlAccessDiffers(profiles: readonly Profile[]): boolean {
  const [first, ...others] = profiles.map((it) => it.forwarded?.control).filter(Boolean);
  return others.some((it) => !isDeepStrictEqual(it, first));
}

/** The control protocols that the site uses, and that one firewall blocks while another accepts them. */
export function controlProblems(profiles: Profiles): Problem[] {
  const firewalls = [...profiles].filter(([, it]) => it.tables && it.forwarded);
  const all = firewalls.map(([, it]) => it);
  if (!controlAccessDiffers(all)) return [];
  const pairs = firewalls.flatMap((own) =>
    firewalls.filter((it) => it !== own).map((other) => [own, other] as const),
  );
  const found = new Map<string, Problem>();
  for (const packet of controlPackets.filter((it) => isUsed(it, all))) {
    for (const hook of localHooks) {
      for (const [[id, own], [otherId, other]] of pairs) {
        const key = `${id} ${packet.protocol}`;
        const devices = found.has(key) ? [] : blockedInterfaces(own, other, hook, packet);
        if (devices.length === 0) continue;
        const where = listText(devices.slice(0, shownInterfacesMax));
        const message = `The ${hook} rules of ${id} block ${packet.name} on ${where}. Those of ${otherId} accept it.`;
        const details = { reason: 'control', peers: [id, otherId].sort() };
        found.set(key, problem('rules-differ', null, message, details));
      }
    }
  }
  return [...found.values()].slice(0, PROBLEMS_MAX);
}

/** A routing daemon or a tunnel may run only on the MASTER, so one firewall is enough. */
function isUsed({ protocol, version }: ControlPacket, all: readonly Profile[]): boolean {
  if (protocol !== 'ICMPv6' && !all.some((it) => it.protocols.includes(protocol))) return false;
  return (
    version === 4 ||
    all.some(({ routes, vips }) => routes.includes('ipv6') || vips?.some((it) => it.includes(':')))
  );
}

function blockedInterfaces(
  own: Profile,
  other: Profile,
  hook: (typeof localHooks)[number],
  packet: ControlPacket,
): string[] {
  const accessOf = ({ forwarded }: Profile, it = packet) =>
    forwarded?.control[accessKey(hook, it)] ?? {};
  // Each link needs neighbor discovery. For other protocols, a firewall's rules for them show where they are needed.
  const isDiscovery = packet.protocol === 'ICMPv6';
  const hasOwnRule = controlPackets
    .filter(({ protocol }) => protocol === packet.protocol)
    .some((it) => Object.values(accessOf(own, it)).includes(Access.named));
  const acceptedMin = isDiscovery ? Access.open : hasOwnRule ? Access.named : Access.partial;
  const links = [own, other].map((it) => it.forwarded!.links);
  const hasAddress = (device: string): boolean =>
    links.some(
      ({ networks, withVips }) =>
        withVips.includes(device) || networks[device]!.includes(packet.version === 6 ? ':' : '.'),
    );
  return Object.keys(links[0]!.networks).filter((device) => {
    if (device === 'lo' || !Object.hasOwn(links[1]!.networks, device)) return false;
    const here = accessOn(accessOf(own), device);
    const there = accessOn(accessOf(other), device);
    // Routing protocols also run between link-local addresses.
    const isListed = there === Access.named && Object.hasOwn(accessOf(other), device);
    const isWorse = here < Access.open && here < there && there >= acceptedMin;
    return isWorse && (isListed || hasAddress(device));
  });
}
