// The public entry point of the reader of keepalived.conf. It loads no native code.

export * from '@raftwall/keepalived/internal';
