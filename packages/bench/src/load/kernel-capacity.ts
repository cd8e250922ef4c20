import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { withNamespace } from '@raftwall/netlink';

const paths = {
  entries: '/proc/sys/net/netfilter/nf_conntrack_max',
  buckets: '/proc/sys/net/netfilter/nf_conntrack_buckets',
  count: '/proc/sys/net/netfilter/nf_conntrack_count',
} as const;

/**
 * Makes room in the conntrack table, which all namespaces of a machine share: so many entries in each, and a bucket for each in
 * all of them together (nf_conntrack-sysctl.rst: two directions of an entry have a place each).
 *
 * @returns Brings back what was before.
 */
export function raiseKernelCapacity(entriesPerNode: number, nodes: number): () => void {
  const before = { entries: read(paths.entries), buckets: read(paths.buckets) };
  writeFileSync(paths.buckets, String(Math.max(before.buckets, entriesPerNode * nodes)));
  // It follows the buckets by itself, and would be too low.
  writeFileSync(paths.entries, String(Math.max(before.entries, 2 * entriesPerNode)));
  const restore = (): void => {
    process.off('exit', restore);
    writeFileSync(paths.buckets, String(before.buckets));
    writeFileSync(paths.entries, String(before.entries));
  };
  // The lab exits the process on SIGINT.
  process.on('exit', restore);
  return restore;
}

/** Buckets of the conntrack table: figures of many flows depend on it. null: this kernel has none. */
export function kernelBuckets(): number | null {
  return existsSync(paths.buckets) ? read(paths.buckets) : null;
}

/** Entries that the kernel counts in the network namespace of that path: at once, where a dump takes seconds. */
export function kernelEntries(namespace: string): number {
  return withNamespace(namespace, () => read(paths.count));
}

function read(path: string): number {
  return Number(readFileSync(path, 'utf8'));
}
