import type { ReplicatorOptions } from '../../base/options.ts';
import type { DataSettings, GroupSettings } from './messages/channel.ts';

/**
 * Stands for "no limit". V8 stores Infinity differently from a small integer, so Infinity would change the shape of the settings object
 * (see `inOneShape`).
 */
const unlimitedSeconds = 2 ** 30 - 1;

const blocked: Required<GroupSettings> = {
  mode: 'blocked',
  epoch: 0,
  active: null,
  isMaster: false,
  forwards: false,
  wasMaster: false,
  hasResumed: false,
  hasTenure: false,
  isOnlyForwarder: false,
  hasLostTraffic: false,
  resyncedLosses: 0,
  isTableFull: false,
};

const alone: Omit<Required<DataSettings>, 'timeouts' | 'groups'> = {
  number: 0,
  firewalls: 1,
  isSteered: false,
  peers: [],
  standbys: [],
  hasQuorum: false,
  isInSync: false,
  needsLog: true,
  commitsRarely: false,
};

/** The settings that apply until the main thread has sent the first real ones. */
export function startSettings({ applier, groups }: ReplicatorOptions): DataSettings {
  return inOneShape({ ...alone, timeouts: applier, groups: groups.map(() => blocked) });
}

/**
 * Copies the settings into objects that always have the same properties in the same order. V8 discards the thread's optimized code when it
 * meets an object of another shape.
 */
export function inOneShape({ timeouts, groups, ...others }: DataSettings): DataSettings {
  return {
    ...alone,
    ...others,
    timeouts: {
      tcpEstablishedSeconds: timeouts.tcpEstablishedSeconds,
      udpStreamSeconds: timeouts.udpStreamSeconds,
      genericSeconds: timeouts.genericSeconds ?? 0,
      tcpTimeWaitSeconds: timeouts.tcpTimeWaitSeconds ?? unlimitedSeconds,
      tcpCloseSeconds: timeouts.tcpCloseSeconds ?? unlimitedSeconds,
    },
    groups: groups.map((group) => ({ ...blocked, ...group })),
  };
}
