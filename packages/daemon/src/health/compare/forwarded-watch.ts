import { isDeepStrictEqual } from 'node:util';
import { listLinks } from '@raftwall/netlink/internal';
import { inSlices, PollPace } from '../../runtime/pacing.ts';
import { readNetworks } from './absent-interfaces.ts';
import { containerBridgesOf } from './container-bridges.ts';
import { forwardedOf, neededViews, type OwnForwarded, type Rules } from './forwarded-views.ts';
import type { Links, Texts } from './profile.ts';

type Interfaces = Pick<Links, 'networks' | 'bridges'>;

/** Keeps this firewall's views current while its rules, its interfaces and those of the others change. One call at a time. */
export class ForwardedWatch {
  current: OwnForwarded | null = null;
  readonly #pace = new PollPace();
  #rules: Rules | null = null;
  #peers: readonly Links[] = [];
  #polled: Texts = {};

  async onRules(rules: Rules, peers: readonly Links[]): Promise<void> {
    this.#rules = rules;
    this.#polled = this.#readNetworks();
    await this.#make(this.#withBridges(this.#polled), peers);
  }

  /** @param when to read the own interfaces @returns whether `current` has changed */
  async check(peers: readonly Links[], when: 'now' | 'paced' | 'later'): Promise<boolean> {
    if (this.current === null) return false;
    const { links: before, views } = this.current.forwarded;
    const polled = when === 'now' ? this.#readNetworks() : when === 'paced' ? this.#poll() : null;
    const links =
      polled && !isDeepStrictEqual(polled, before.networks)
        ? { ...before, ...this.#withBridges(polled) }
        : before;
    if (links === before && isDeepStrictEqual(peers, this.#peers)) return false;
    const needed = await inSlices(neededViews(links, peers));
    if ([...needed.keys()].every((it) => it in views)) {
      this.current = { ...this.current, forwarded: { ...this.current.forwarded, links } };
      this.#peers = peers;
    } else await this.#make(links, peers);
    return true;
  }

  /** The rules of an interface follow a moment after it, so a change counts at the second poll. */
  #poll(): Texts | null {
    if (!this.#pace.isDue) return null;
    const [before, startMs] = [this.#polled, performance.now()];
    this.#polled = this.#readNetworks();
    this.#pace.ran(startMs);
    const previous = this.current!.forwarded.links.networks;
    return isDeepStrictEqual(before, previous) ? null : this.#polled;
  }

  #readNetworks(): Texts {
    return this.#rules!.normalizer.interfaces.byInterface(readNetworks());
  }

  #withBridges(networks: Texts): Interfaces {
    const { interfaces } = this.#rules!.normalizer;
    return { networks, bridges: interfaces.byInterface(containerBridgesOf(listLinks())) };
  }

  async #make({ networks, bridges }: Interfaces, peers: readonly Links[]): Promise<void> {
    this.current = await inSlices(forwardedOf(this.#rules!, networks, peers, bridges));
    this.#peers = peers;
  }
}
