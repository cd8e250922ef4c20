// For raftwall's own packages. These names may change in any release.

export { keyHashes, reseedKeyHashes } from './record/key-hashes.ts';
