import { listText, type Problem } from '@raftwall/replicator';
import { interfaceRange, intersects } from '../../rules/packet-ranges.ts';
import { type Naming, ownNaming, type Renames } from './interface-names.ts';
import { digestOf } from './listing.ts';
import type { OwnInterfaces, Profiles } from './profile.ts';

/** Of a firewall. With more, its interfaces are matched by their names. */
const interfacesMax = 1_024;
const explainedNamesMax = 4;
/** Stands for a wildcard that matches no interface. */
const noInterface = '(none)';

export interface NamedFirewall extends OwnInterfaces {
  readonly id: string;
}

/** The firewalls whose interfaces are known. */
export function namedFirewalls(profiles: Profiles): NamedFirewall[] {
  return [...profiles].flatMap(([id, { naming }]) => (naming ? { ...naming, id } : []));
}

/** All firewalls take the names of one of them, the model. Every member gets the same result from the same firewalls. */
export function namingOf(firewalls: readonly NamedFirewall[]): Naming {
  const [model, ...others] = firewalls
    .filter(({ places }) => Object.keys(places).length <= interfacesMax)
    .sort((a, b) => (a.id < b.id ? -1 : 1));
  const renames = others
    .map((it) => [it.id, renamesOf(it, model!)] as const)
    .filter(([, it]) => it.size > 0);
  if (renames.length === 0) return ownNaming;
  // Release 0.6.0 has to get the same digest.
  const text = JSON.stringify([true, renames.map(([id, it]) => [id, [...it].sort()])]);
  return { renames: new Map(renames), digest: digestOf(text) };
}

/** Whether every firewall has made its profile with this naming. A single one may use any. */
export function haveNaming(profiles: Profiles, { digest }: Naming): boolean {
  if (namedFirewalls(profiles).length < 2) return true;
  return [...profiles.values()].every(({ naming }) => !naming || naming.digest === digest);
}

function renamesOf(own: OwnInterfaces, model: OwnInterfaces): Renames {
  const pairs = pairsOf(own, model);
  const renames = new Map([...pairs].filter(([name, other]) => name !== other));
  if (renames.size === 0) return renames;
  // A rule with the model's name must not pass for one with the own name, so it gets the name that has become free.
  const owners = new Map(Array.from(renames, ([name, other]) => [other, name]));
  for (const taken of [...owners.keys()].filter((it) => !pairs.has(it))) {
    let free = taken;
    while (owners.has(free)) free = owners.get(free)!;
    renames.set(taken, free);
  }
  for (const wildcard of own.wildcards) {
    const renamed = renamedWildcard(wildcard, pairs, own, model);
    if (renamed !== wildcard) renames.set(wildcard, renamed);
  }
  return renames;
}

/** By the own name: the model's interface in the same network. Namesakes come first, then VIPs, then networks that only one interface has. */
function pairsOf(own: OwnInterfaces, model: OwnInterfaces): Map<string, string> {
  const [here, there] = [placesOf(own), placesOf(model)];
  const pairs = new Map<string, string>();
  const pair = (name: string, other: string): void => {
    if (here.delete(name) && there.delete(other)) pairs.set(name, other);
  };
  for (const [name, places] of here) {
    if (places.some((it) => there.get(name)?.includes(it))) pair(name, name);
  }
  for (const wantsNetwork of [false, true]) {
    const [ownNames, otherNames] = [namesByPlace(here), namesByPlace(there)];
    for (const place of [...ownNames.keys()].sort()) {
      const [names, others] = [ownNames.get(place)!, otherNames.get(place) ?? []];
      const isUnique = names.length === 1 && others.length === 1;
      if (isUnique && place.includes('/') === wantsNetwork && there.has(others[0]!))
        pair(names[0]!, others[0]!);
    }
  }
  return pairs;
}

function placesOf({ places }: OwnInterfaces): Map<string, string[]> {
  const all = Object.entries(places).filter(([name]) => name !== 'lo');
  return new Map(all.map(([name, it]) => [name, [...new Set(it.match(/\S+/g))]]));
}

function namesByPlace(places: ReadonlyMap<string, readonly string[]>): Map<string, string[]> {
  const names = new Map<string, string[]>();
  for (const [name, all] of places)
    for (const place of all) names.set(place, [...(names.get(place) ?? []), name]);
  return names;
}

/** The wildcard that matches the same interfaces on the model, or else a list of them. */
function renamedWildcard(
  wildcard: string,
  pairs: Renames,
  own: OwnInterfaces,
  model: OwnInterfaces,
): string {
  const reach = (pattern: string, side: 0 | 1): string => {
    const range = interfaceRange(pattern);
    const matched = [...pairs].filter((it) => range && intersects(range, [it[side], it[side]]));
    return String(matched.map(([, other]) => other).sort());
  };
  const wanted = reach(wildcard, 0);
  if (wanted === reach(wildcard, 1)) return wildcard;
  const isKept = (it: string): boolean => own.wildcards.includes(it) && reach(it, 0) === wanted;
  const equal = model.wildcards.find((it) => reach(it, 1) === wanted && !isKept(it));
  return equal ?? (wanted || noInterface);
}

/** Adds the real names of the interfaces that the message has under the model's names. */
export function withOwnNames(found: Problem, { renames }: Naming): Problem {
  const words = new Set(found.message.replace(/\+/g, '*').match(/[\w*(),-]+(?:[./]\d+)*/g));
  const isNamed = (name: string): boolean =>
    [name, `${name},`, name.replaceAll('.', '/')].some((it) => words.has(it));
  const notes = [...renames].flatMap(([id, all]) => {
    const texts = [...all]
      .filter(([, common]) => isNamed(common))
      .slice(0, explainedNamesMax)
      .map(([own, common]) => `${common} stands for ${own}`);
    return texts.length === 0 ? [] : ` On ${id}, ${listText(texts)}.`;
  });
  return { ...found, message: found.message + notes.join('') };
}
