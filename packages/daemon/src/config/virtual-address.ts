import { describe, type Reader, textOf } from './field.ts';
import { canonicalIp, parsePrefix } from './ip.ts';

/** One entry of `cluster.virtualAddresses`. */
export interface VirtualAddressPlacement {
  /** Canonical text, without zone and prefix length. */
  readonly address: string;
  readonly prefixLength: number | null;
  /** The interface, if the entry names one. */
  readonly device: string | null;
}

const device = /[\w.@+-]{1,15}/.source;
const pattern = new RegExp(
  `^([^%/\\s]+)(?:%(${device}))?(?:/(\\d{1,3}))?(?:(?:%|\\s+dev\\s+)(${device}))?$`,
  'i',
);

/** `ADDRESS[%DEVICE][/BITS]`, or `ADDRESS[/BITS] dev DEVICE` as in keepalived.conf. */
export const virtualAddress: Reader<VirtualAddressPlacement> = {
  allowed: 'an IP address such as 192.168.0.100, 192.168.0.100/24, fd00::1 or fe80::1%eth0/64',
  read(value, at, faults) {
    const [, ip = '', zone, bits, named] = pattern.exec(textOf(value)) ?? [];
    const address = canonicalIp(ip);
    const hasTwoDevices = zone !== undefined && named !== undefined;
    if (address === null || hasTwoDevices || parsePrefix(`${ip}/${bits ?? 0}`) === null) {
      faults.add(at, `is ${describe(value)}`, virtualAddress.allowed);
      return undefined;
    }
    const prefixLength = bits === undefined ? null : Number(bits);
    return { address, prefixLength, device: zone ?? named ?? null };
  },
};

/** The entry as it is written in a file. */
export function placementText({ address, prefixLength, device }: VirtualAddressPlacement): string {
  const zone = device === null ? '' : `%${device}`;
  return `${address}${zone}${prefixLength === null ? '' : `/${prefixLength}`}`;
}

/** The addresses alone, each once. */
export function bareAddresses(placements: readonly VirtualAddressPlacement[]): readonly string[] {
  return [...new Set(placements.map(({ address }) => address))];
}
