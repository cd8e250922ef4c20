export const settingsCopyName = 'settings.json';
export const setPositionsName = 'sets.json';
export const setChangesName = 'uncommitted-sets';
export const stampName = 'last-sync';
export const tenureName = 'tenure.json';
export const savedFlowsName = 'saved-flows';
export const eventsName = 'events';
export const takeoversName = 'takeovers';
export const ballastName = 'ballast';
export const drainMarkerName = 'drained';
export const abortMarkerName = 'trial-aborted';
export const joinMarkerName = 'joining';
export const liveMarkerName = 'live';
export const localKeysName = 'local.yaml';
export const logName = 'log';
export const peersName = 'peers.json';

/** The second file, which repairs damage to the first. */
export function copyOf(file: string): string {
  return `${file}.copy`;
}

/** These only add to the log, and scripts for earlier releases leave them behind. The restore of a backup removes them. */
export const sideFileNames: readonly string[] = [
  stampName,
  setChangesName,
  tenureName,
  savedFlowsName,
].flatMap((name) => [name, copyOf(name)]);

/** What a daemon keeps in its data directory; what else is there, such as the track file, is none of ours. */
export const stateNames: readonly string[] = [
  logName,
  'table',
  'snapshots',
  peersName,
  settingsCopyName,
  setPositionsName,
  ...sideFileNames,
  drainMarkerName,
  joinMarkerName,
  abortMarkerName,
  eventsName,
  takeoversName,
  ballastName,
  localKeysName,
];

/** A data directory that has none of these counts as empty. */
export const memberStateNames: readonly string[] = stateNames.filter(
  (name) =>
    !sideFileNames.includes(name) &&
    ![eventsName, takeoversName, ballastName, localKeysName].includes(name),
);

/** The node's copy of the token records, in its data directory. A restore keeps it, so that revoked tokens stay revoked. */
export const tokenRecordsName = 'tokens.json';

/** What `trial accept` has changed. It lies beside the configuration file. */
export const originalsName = 'before-accept.json';
