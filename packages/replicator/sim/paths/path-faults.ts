import type { NetworkModel } from './network-model.ts';
import type { PathSite } from './path-site.ts';
import { type LinkName, linkNames } from './segment.ts';

type OneSidedFault = (network: NetworkModel, isOn: boolean) => void;
type Disturbance = (paths: PathSite, isOn: boolean) => void;

function blocking(...names: readonly LinkName[]): OneSidedFault {
  return ({ ports }, isOn) => {
    for (const name of names) ports[name].isBlocked = isOn;
  };
}

function silencing(name: LinkName): Disturbance {
  return ({ site }, isOn) => {
    for (const station of site.networks[name].stations) station.isSilent = isOn;
  };
}

/** Each keeps one firewall from forwarding. */
export const oneSidedFaults = {
  'blocked LAN port': blocking('lan'),
  'blocked WAN port': blocking('wan'),
  'blocked ports': blocking(...linkNames),
  'lost route': (network, isOn) => {
    network.hasDefaultRoute = !isOn;
  },
} satisfies Record<string, OneSidedFault>;

/** None makes one firewall worse than another. */
export const disturbances = {
  'silent gateway': silencing('wan'),
  'sleeping hosts': silencing('lan'),
  'dozing hosts': ({ site, world }, isOn) => {
    for (const station of site.networks.lan.stations) {
      station.lossRate = isOn ? 0.7 : 0;
      station.replyMs = isOn ? world.random.between(1, 600) : 1;
    }
  },
  'dead WAN switch': ({ site }, isOn) => {
    for (const port of site.networks.wan.ports) port.isBlocked = isOn;
  },
  'route lost by all': ({ site }, isOn) => {
    for (const { paths } of site.firewalls) paths.hasDefaultRoute = !isOn;
  },
} satisfies Record<string, Disturbance>;

/** Turns a disturbance on and off at random. It ends off. */
export async function flap(paths: PathSite, set: Disturbance, forMs: number): Promise<void> {
  const { world } = paths;
  const endMs = world.nowMs + forMs;
  while (world.nowMs < endMs) {
    for (const isOn of [true, false]) {
      set(paths, isOn);
      await world.sleep(world.random.between(100, world.random.pick([600, 5_000])));
    }
  }
}
