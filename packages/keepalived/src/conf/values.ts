import { isIP } from 'node:net';
import { canonical } from '../address-set.ts';
import type { Place, Remarks } from './remarks.ts';
import type { Statement } from './statements.ts';

/** A line of `virtual_ipaddress` or `virtual_ipaddress_excluded`. */
export interface VirtualAddress {
  /** Canonical, without a prefix length. */
  readonly address: string;
  /** Its `dev`, else the instance's `interface`. With `use_vmac`, the address is on a macvlan of this device. */
  readonly device: string | null;
  /** `no_track`: the instance does not go to FAULT with this device. */
  readonly isUntracked?: true;
}

/** The ranges that keepalived accepts, and whether fractions are allowed. */
const ranges = {
  advert_int: [0.01, 255, true],
  preempt_delay: [0, 1_000, true],
  priority: [1, 255, false],
  version: [2, 3, false],
  virtual_router_id: [1, 255, false],
  weight: [-254, 254, false],
} as const;

const addressOptions = /^(dev|label|scope|brd|broadcast|peer|preferred_lft)$/;
const addressFlags = /^(home|-nodad|mngtmpaddr|noprefixroute|autojoin|no_track|use_vmac)$/;
const labelLengthMax = 15;

/** Reads the arguments of statements. An invalid one gives a remark and null. */
export class Values {
  readonly #remarks: Remarks;

  constructor(remarks: Remarks) {
    this.#remarks = remarks;
  }

  ignore(place: Place, what: string): null {
    this.#remarks.add(place, `keepalived ignores ${what}`);
    return null;
  }

  /** The first argument. */
  word(it: Statement | undefined): string | null {
    if (it === undefined) return null;
    const [word] = it.words;
    if (word === undefined) return this.ignore(it, `${it.keyword} without a value`);
    if (/\$\{\w+\}|^\$\w+$/.test(word)) this.#remarks.add(it, `${word} has an undefined parameter`);
    return word;
  }

  /** The only argument. keepalived does not read a second statement from the same line. */
  only(it: Statement | undefined): string | null {
    if (it !== undefined && it.words.length > 1) {
      this.ignore(it, `${it.words.slice(1).join(' ')} after ${it.keyword} ${it.words[0]}`);
    }
    return this.word(it);
  }

  number(
    kind: keyof typeof ranges,
    it: Statement | undefined,
    text = this.only(it),
  ): number | null {
    if (it === undefined || text === null) return null;
    const [min, max, hasFraction] = ranges[kind];
    const isNumber = (hasFraction ? /^\+?\d*(\.\d*)?$/ : /^[+-]?\d+$/).test(text);
    if (isNumber && Number(text) >= min && Number(text) <= max) return Number(text);
    this.#remarks.add(it, `${kind} ${text} is not a number from ${min} to ${max}`);
    return null;
  }

  /** A switch without an argument is on. */
  switch(it: Statement | undefined): boolean | null {
    if (it === undefined) return null;
    const [word = 'on'] = it.words;
    if (/^(on|true|yes|off|false|no)$/.test(word)) return /^(on|true|yes)$/.test(word);
    return this.ignore(it, `${it.text}: the value must be on or off`);
  }

  address(it: Statement, instanceDevice: string | null): VirtualAddress | null {
    const [host = '', ...length] = it.keyword.split('/');
    const address = host.includes('%') || isIP(host) === 0 ? null : canonical(host);
    if (address === null) return this.ignore(it, `${it.keyword}, which is not an IP address`);
    const bits = length.length === 0 ? '0' : length.join('/');
    if (!/^\d+$/.test(bits) || Number(bits) > (address.includes(':') ? 128 : 32)) {
      this.ignore(it, `the invalid prefix length of ${it.keyword}`);
    }
    let device: string | null = null;
    const words = it.words.values();
    for (const word of words) {
      if (!addressOptions.test(word)) {
        if (!addressFlags.test(word)) this.ignore(it, `${word} after the address ${host}`);
        continue;
      }
      const value: string | undefined = words.next().value;
      const isInvalid =
        value === undefined ||
        (word === 'dev' && device !== null) ||
        (word === 'label' && value.length > labelLengthMax) ||
        (word.startsWith('br') && (address.includes(':') || !/^([+-]|[\d.]+)$/.test(value)));
      if (isInvalid) return this.ignore(it, `the address ${host} because of its invalid ${word}`);
      if (word === 'dev') device = value;
    }
    const placed = { address, device: device ?? instanceDevice };
    return it.words.includes('no_track') ? { ...placed, isUntracked: true } : placed;
  }
}
