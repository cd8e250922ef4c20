import { icmpInverseTypes, icmpv6InverseTypes, Protocol, portProtocols } from '../constants.ts';

/** Which attributes make up the L4 word of a protocol's tuple. */
export type L4Shape = 'ports' | 'icmp' | 'icmpv6' | 'none';

const shapes: L4Shape[] = new Array<L4Shape>(256).fill('none');
for (const protocol of portProtocols) shapes[protocol] = 'ports';
shapes[Protocol.icmp] = 'icmp';
shapes[Protocol.icmpv6] = 'icmpv6';

/** GRE keys travel as ports. */
export function l4Shape(protocol: number): L4Shape {
  return shapes[protocol] ?? 'none';
}

/** L4 word of the plain answer to a packet with this L4 word: what a reply tuple is without NAT. */
export function inverseL4(protocol: number, l4: number): number {
  const shape = l4Shape(protocol);
  if (shape === 'ports') return ((l4 << 16) | (l4 >>> 16)) >>> 0;
  if (shape === 'none') return 0;
  const types = shape === 'icmp' ? icmpInverseTypes : icmpv6InverseTypes;
  const type = types[(l4 >>> 8) & 0xff] ?? 0;
  return ((l4 & 0xffff00ff) | (type << 8)) >>> 0;
}
