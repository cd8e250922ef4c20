import { isIP } from 'node:net';
import type { NetworkInterfaceInfo } from 'node:os';
import { KeepalivedConfigError, type PlacedAddress } from '@raftwall/keepalived';
import { hasAddress, isLinkLocal } from '../config/ip.ts';

/** Interfaces and their addresses, as `os.networkInterfaces()` tells them. */
export type Interfaces = Readonly<Record<string, readonly NetworkInterfaceInfo[] | undefined>>;

/** A virtual IP as it is configured; null where the entry does not say. */
export interface Placement {
  readonly address: string;
  readonly prefixLength: number | null;
  readonly device: string | null;
}

/**
 * Completes each virtual IP with the device and prefix length of its network on this machine.
 *
 * @throws {KeepalivedConfigError} If the device of an address cannot be determined.
 */
export function placeAddresses(
  placements: readonly Placement[],
  interfaces: Interfaces,
): readonly PlacedAddress[] {
  const networks = networksOf(interfaces, placements);
  const placed = placements.map((it) => placeOf(it, networks));
  return [...new Map(placed.map((it) => [`${it.address} ${it.device}`, it])).values()];
}

/** Narrowest first, as the kernel routes. Virtual IPs do not count: keepalived may have added them without their network. */
function networksOf(
  interfaces: Interfaces,
  placements: readonly Placement[],
): readonly PlacedAddress[] {
  const networks = Object.entries(interfaces).flatMap(([label, infos = []]) =>
    infos.flatMap(({ address, cidr, internal }) => {
      if (cidr === null || internal || placements.some((it) => it.address === address)) return [];
      // An address with the label eth1:0 is listed under that label. A device name has no colon.
      return {
        address,
        prefixLength: Number(cidr.split('/')[1]),
        device: label.replace(/:.*/, ''),
      };
    }),
  );
  return networks.sort((left, right) => right.prefixLength - left.prefixLength);
}

function placeOf(
  { address, prefixLength, device }: Placement,
  networks: readonly PlacedAddress[],
): PlacedAddress {
  if (isLinkLocal(address)) {
    return {
      address,
      prefixLength: prefixLength ?? 64,
      device: device ?? onlyIPv6Device(address, networks),
    };
  }
  const network = networks.find(
    (it) =>
      (device === null || it.device === device) &&
      hasAddress(`${it.address}/${it.prefixLength}`, address),
  );
  const found = device ?? network?.device;
  if (found === undefined) {
    throw new KeepalivedConfigError(
      `no interface of this machine has a network with ${address}: name the interface in cluster.virtualAddresses, as in ${address}%eth0`,
    );
  }
  const hostLength = isIP(address) === 6 ? 128 : 32;
  return {
    address,
    prefixLength: prefixLength ?? network?.prefixLength ?? hostLength,
    device: found,
  };
}

/** A link-local address fits every link. A guess could make this firewall the gateway of a management network. */
function onlyIPv6Device(address: string, networks: readonly PlacedAddress[]): string {
  const ipv6 = networks.filter((it) => isIP(it.address) === 6);
  const devices = [...new Set(ipv6.map((it) => it.device))].sort();
  if (devices.length === 1 && devices[0] !== undefined) return devices[0];
  const examples = (devices.length === 0 ? ['eth0'] : devices).map((it) => `${address}%${it}`);
  throw new KeepalivedConfigError(
    `${address} is link-local and needs an interface. In cluster.virtualAddresses, list it once for each interface that should have it: ${examples.join(', ')}`,
  );
}
