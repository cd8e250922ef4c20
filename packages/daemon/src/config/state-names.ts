export const settingsCopyName = 'settings.json';
export const setPositionsName = 'sets.json';
export const stampName = 'last-sync';
export const drainMarkerName = 'drained';
export const abortMarkerName = 'trial-aborted';
export const joinMarkerName = 'joining';
export const liveMarkerName = 'live';

/** What a daemon keeps in its data directory; what else is there, such as the track file, is none of ours. */
export const stateNames: readonly string[] = [
  'log',
  'table',
  'snapshots',
  'peers.json',
  settingsCopyName,
  setPositionsName,
  stampName,
  drainMarkerName,
  joinMarkerName,
  abortMarkerName,
];

/** A data directory that has none of these counts as empty. The stamp only describes the log, and scripts for earlier releases leave it behind. */
export const memberStateNames: readonly string[] = stateNames.filter((name) => name !== stampName);

/** The node's copy of the token records, in its data directory. A restore keeps it, so that revoked tokens stay revoked. */
export const tokenRecordsName = 'tokens.json';

/** What `trial accept` has changed. It lies beside the configuration file. */
export const originalsName = 'before-accept.json';
