import {
  AF_INET,
  AF_INET6,
  type CommandSocket,
  NatProbe,
  NetlinkError,
  TrackingProbe,
} from '@raftwall/netlink';
import type { KernelHooks } from '@raftwall/replicator';

/** Looks whether the kernel tracks and translates packets, by address family (rule K15). */
export class HookProbes {
  readonly #nat: NatProbe;
  readonly #ipv4: TrackingProbe | null;
  readonly #ipv6: TrackingProbe | null;
  #hadIpv6Rules = false;

  constructor(options: { readonly namespace?: string }, commands: CommandSocket) {
    this.#nat = new NatProbe(options);
    this.#ipv4 = openProbe(AF_INET, commands, options.namespace);
    this.#ipv6 = openProbe(AF_INET6, commands, options.namespace);
  }

  /** @throws {NetlinkError} If the kernel does not answer. */
  async look(): Promise<KernelHooks> {
    const chains = this.#nat.probe();
    const ipv4 = (await this.#ipv4?.probe()) ?? null;
    const ipv6 = (await this.#ipv6?.probe()) ?? null;
    this.#hadIpv6Rules ||= ipv6 === true;
    // Many firewalls have stateful rules for IPv4 only. Our table makes their kernels track IPv6 too, and those flows lack no rule.
    const isIpv4Only = this.#ipv6?.hasSeenOwnTable === true && !this.#hadIpv6Rules;
    return {
      ipv4: { tracks: ipv4, translates: chains.ipv4 },
      ipv6: { tracks: isIpv4Only ? ipv4 : ipv6, translates: chains.ipv6 },
    };
  }

  close(): void {
    this.#nat.close();
    this.#ipv4?.close();
    this.#ipv6?.close();
  }
}

/** null where the family is switched off. */
function openProbe(
  family: number,
  commands: CommandSocket,
  namespace: string | undefined,
): TrackingProbe | null {
  try {
    return new TrackingProbe(family, commands, { namespace });
  } catch (error) {
    if (error instanceof NetlinkError) return null;
    throw error;
  }
}
