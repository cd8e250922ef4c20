import { OWN_TABLES } from '@raftwall/netlink/constants';

/** The nftables tables of raftwalld, and those of `deploy/systemd/guard`. */
const names = [...OWN_TABLES, 'raftwall_guard_[0-9a-f]{8}'].join('|');
const ownName = new RegExp(`^(?:${names})$`);
const ownListing = new RegExp(`^table \\w+ (?:${names}) \\{.*?^\\}$\\n?`, 'gms');

export function isOwnTable(name: string): boolean {
  return ownName.test(name);
}

/** @param ruleset the output of `nft list ruleset` */
export function withoutOwnTables(ruleset: string): string {
  return ruleset.replace(ownListing, '');
}
