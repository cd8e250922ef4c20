/** What a daemon keeps in its data directory; what else is there, such as the track file, is none of ours. */
export const stateNames: readonly string[] = ['log', 'table', 'snapshots', 'peers.json'];
