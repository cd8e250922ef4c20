import type { ReplicatorOptions } from '../../base/options.ts';
import type { DataSettings, GroupSettings } from './messages/channel.ts';

/** Infinity would be another kind of number to V8. */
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

/** They apply until the node has sent its own. */
export function startSettings({ applier, groups }: ReplicatorOptions): DataSettings {
  return inOneShape({ ...alone, timeouts: applier, groups: groups.map(() => blocked) });
}

/** V8 discards the thread's compiled code when it meets settings with other properties, or with the same in another order. */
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
