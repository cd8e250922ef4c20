import { NFT_FAMILIES, OWN_TABLES } from '@raftwall/netlink/constants';
import { describe, list, mapping, optional, type Reader, textOf } from './field.ts';
import { reportRepeats } from './repeats.ts';

/** Exactly one of the two is set. */
export interface SetOption {
  /** `FAMILY TABLE NAME`. */
  readonly nft: string | null;
  readonly ipset: string | null;
}

/** As the status and the log name it. */
export function setName({ nft, ipset }: SetOption): string {
  return nft === null ? `ipset ${ipset}` : `nft ${nft}`;
}

const nftName: Reader<string> = {
  allowed: `family, table and name, such as "inet fw paid"; the family is one of ${Object.keys(NFT_FAMILIES).join(', ')}`,
  read(value, at, faults) {
    const [, written = '', table = '', name] =
      /^(?:(?:set|map)\s+)?(\w+)\s+([!-~]{1,255})\s+@?([!-~]{1,255})$/.exec(textOf(value)) ?? [];
    const family = written.toLowerCase();
    if (OWN_TABLES.includes(table))
      faults.add(at, `is in the table ${table}, which belongs to raftwalld`);
    else if (Object.hasOwn(NFT_FAMILIES, family)) return `${family} ${table} ${name}`;
    else faults.add(at, `is ${describe(value)}`, nftName.allowed);
    return undefined;
  },
};

const ipsetName: Reader<string> = {
  allowed: 'a name of 1 to 31 ASCII characters',
  read(value, at, faults) {
    if (/^[ -~]{1,31}$/.test(textOf(value))) return textOf(value);
    faults.add(at, `is ${describe(value)}`, ipsetName.allowed);
    return undefined;
  },
};

const keys = mapping({
  nft: optional('A named set or map of nftables.', nftName),
  ipset: optional('An ipset.', ipsetName),
});

const entries = list<SetOption>(
  {
    ...keys,
    read(value, at, faults) {
      const { nft, ipset } = keys.read(value, at, faults) ?? {};
      if (nft === undefined || ipset === undefined) return undefined;
      if ((nft === null) !== (ipset === null)) return { nft, ipset };
      faults.add(at, nft === null ? 'names no set' : 'names two sets', 'either nft or ipset');
      return undefined;
    },
  },
  { min: 0, max: 64 },
);

/** An empty list reads as no section. */
export const setList: Reader<readonly SetOption[] | null> = {
  ...entries,
  read(value, at, faults) {
    const sets = entries.read(value ?? [], at, faults);
    reportRepeats(sets?.map(setName) ?? [], (index) => [...at, index], faults);
    return sets?.length === 0 ? null : sets;
  },
};
