// For raftwall's own packages. These names may change in any release.

export * from '@raftwall/keepalived/internal';
