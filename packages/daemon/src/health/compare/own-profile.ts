import type { DaemonConfig } from '../../config/options.ts';
import { messageOf } from '../../runtime/failure-text.ts';
import { FirewallProfile, type FirewallSources, type PeerNeeds } from './firewall-profile.ts';
import { digestOf } from './listing.ts';
import { newestMethod } from './method.ts';
import { type Intended, Normalizer } from './normalizer.ts';
import { emptyProfile, type Profile } from './profile.ts';
import { sharedSettings } from './shared-settings.ts';

const clockStepMs = 250;

/** This member's profile, and the documents that the others may fetch. */
export class OwnProfile {
  profile: Profile = emptyProfile;
  /** Changes with the profile, and when the wall clock is set. */
  digest: string | undefined;
  /** The wall clock minus the monotonic clock. */
  clockMs = 0;
  /** null on a witness. */
  readonly firewall: FirewallProfile | null;
  #intended = '';
  #basis = '';
  #method = newestMethod;
  #normalizer = new Normalizer({ addresses: [], ignore: [] });
  #config: DaemonConfig | null = null;
  #isStale = true;
  /** Why the last check failed. The others must not take the older listings for current ones. */
  #failure: string | undefined;

  constructor(sources: FirewallSources | null) {
    this.firewall =
      sources &&
      new FirewallProfile(sources, () => {
        this.#isStale = true;
      });
  }

  /** One call at a time. */
  async check(
    config: DaemonConfig,
    intended: Intended,
    isUrgent: boolean,
    needs: PeerNeeds,
  ): Promise<void> {
    const text = JSON.stringify(intended);
    if (text !== this.#intended) {
      this.#intended = text;
      // A witness need not list the sets.
      this.#basis = digestOf(JSON.stringify({ ...intended, sets: undefined, method: undefined }));
      this.#method = intended.method ?? newestMethod;
      this.#normalizer = new Normalizer(intended);
      this.#isStale = true;
    }
    const checked = this.firewall?.check(this.#normalizer, isUrgent, needs);
    const failure = await checked?.then(() => undefined, messageOf);
    this.#isStale ||= failure !== this.#failure;
    this.#failure = failure;
    const clockMs = Date.now() - performance.now();
    if (!this.#isStale && config === this.#config && Math.abs(clockMs - this.clockMs) < clockStepMs)
      return;
    this.#isStale = false;
    this.#config = config;
    this.clockMs = clockMs;
    this.profile = this.#make(config);
    this.digest = digestOf(JSON.stringify([this.profile, Math.round(clockMs / clockStepMs)]));
  }

  #make(config: DaemonConfig): Profile {
    const normalizer = this.firewall?.normalizer ?? this.#normalizer;
    const isCompared = (text: string): boolean => !normalizer.ignores(text);
    const { values, vips, gaps, multipath = {}, ...rest } = this.firewall?.current ?? emptyProfile;
    const all = Object.entries({ ...sharedSettings(config), ...values });
    return {
      ...rest,
      ignore: config.comparison?.ignore ?? [],
      method: this.#method,
      methodMax: newestMethod,
      basis: `${this.#basis} ${this.#method}`,
      values: Object.fromEntries(all.filter(([name]) => isCompared(name))),
      vips: vips?.filter((it) => isCompared(`VIP ${it}`)) ?? null,
      multipath: Object.fromEntries(
        Object.entries(multipath).filter(([name]) => isCompared(`multipath ${name}`)),
      ),
      gaps: gaps.concat(this.#failure ?? []).filter(isCompared),
    };
  }
}
