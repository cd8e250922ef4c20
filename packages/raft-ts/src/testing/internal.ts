// For raftwall's own packages. These names may change in any release.

export { Contacts } from '../transport/contacts.ts';
export { saveTraces } from './failure-traces.ts';
export { addTally } from './swarm-tally.ts';
export { serveSwarm } from './swarm-worker.ts';
