import type { Role } from './state.ts';

/** The log's line for each role. */
export const roleTexts: Readonly<Record<Role['name'], string>> = {
  starting: 'This node is starting',
  syncing: 'This node is catching up with the log',
  standby: 'This node is a standby',
  claiming: 'This node is asking to become the active node',
  promoting: 'This node is becoming active',
  active: 'This node is active, and its kernel has all flows',
  demoting: 'This node is becoming a standby',
  fenced: 'This node is MASTER, but not active',
  stopped: 'This node has stopped replicating',
};
