import { canonicalPrefix, TCP_STATE_NAMES } from '@raftwall/daemon/config';
import { addressOf } from './address.ts';
import type { TakeNote } from './note.ts';
import type { Statement } from './parser.ts';
import { protocolLookup } from './protocols.ts';

/** All blocks of one kind. conntrackd keeps one list and one policy for them. */
interface Selection {
  readonly isAccept: boolean;
  readonly items: readonly Statement[];
  readonly virtualAddresses: readonly string[];
}

/** The key of `capture.filter` that a selection becomes. */
interface Converted {
  readonly key: string;
  readonly values: readonly (string | number)[];
  /** How raftwall's key differs from conntrackd's block. */
  readonly remark?: string;
}

const converters: Readonly<Record<string, (selection: Selection, note: TakeNote) => Converted>> = {
  Protocol: protocols,
  State: states,
  Address: addresses,
};

/**
 * @param filters All Filter statements of the file.
 * @returns The keys of `capture.filter` that differ from their defaults.
 */
export function convertFilter(
  filters: readonly Statement[],
  virtualAddresses: readonly string[],
  note: TakeNote,
): Readonly<Record<string, unknown>> {
  const filter: Record<string, unknown> = {};
  const isInKernel = /^kernelspace$/i.test(filters.at(-1)?.words[1] ?? '');
  for (const [keyword, convert] of Object.entries(converters)) {
    const blocks = filters.flatMap(({ body }) => body ?? []).filter((it) => it.keyword === keyword);
    const last = blocks.at(-1);
    if (last === undefined) continue;
    // The kernel's filter never changes back from Ignore to Accept.
    const isAccept = isInKernel ? blocks.every(accepts) : accepts(last);
    const items = blocks.flatMap(({ body }) => body ?? []);
    const { key, values, remark = '' } = convert({ isAccept, items, virtualAddresses }, note);
    if (values.length > 0) filter[key] = [...new Set(values)];
    for (const block of blocks) {
      if (accepts(block) !== isAccept) {
        const policy = isAccept ? 'Accept' : 'Ignore';
        note(
          block,
          'check',
          `counts as ${policy}, as in conntrackd: all ${keyword} blocks share one list`,
        );
      } else if (values.length === 0) {
        note(
          block,
          'check',
          `leaves capture.filter.${key} empty, so raftwall does not filter by it`,
        );
      } else note(block, 'taken', `is in capture.filter.${key}${remark}`);
    }
    if (isInKernel && key === 'ignoreEndpoints' && values.length > 0)
      note(last, 'check', dnatRemark);
  }
  return filter;
}

const dnatRemark =
  'with Filter From Kernelspace, conntrackd tests the destination before DNAT and raftwall the one after it. If flows are DNATed to one of these addresses, remove it from capture.filter.ignoreEndpoints';

function accepts({ words }: Statement): boolean {
  return /^accept$/i.test(words[0] ?? '');
}

/** A spelling that conntrackd skips is resolved towards replicating the protocol. */
function protocols({ isAccept, items }: Selection, note: TakeNote): Converted {
  const lookUp = protocolLookup();
  const key = isAccept ? 'protocols' : 'ignoreProtocols';
  const values = items.flatMap((item) => {
    const found = lookUp(item.keyword);
    if (found?.isExact) return [found.value];
    const isTaken = found !== null && isAccept;
    const outcome = isTaken
      ? `raftwall replicates it as ${found.value}`
      : `to filter by it, add ${found?.value ?? 'its number'} to capture.filter.${key}`;
    note(item, 'check', `is not in /etc/protocols, so conntrackd skips it; ${outcome}`);
    return isTaken ? [found.value] : [];
  });
  return { key, values };
}

const tcpStates: readonly string[] = TCP_STATE_NAMES.filter((state) => state !== 'none');
const stateAliases = new Map([
  ['closed', 'close'],
  ['listen', 'syn_sent2'],
]);

function states({ isAccept, items }: Selection, note: TakeNote): Converted {
  const named = items.flatMap((item) => {
    const word = item.keyword.toLowerCase();
    const state = stateAliases.get(word) ?? word;
    if (tcpStates.includes(state)) return [state];
    if (word !== 'for' && word !== 'tcp') note(item, 'check', 'is left out: it is not a TCP state');
    return [];
  });
  return {
    key: 'tcpStates',
    values: isAccept ? named : tcpStates.filter((state) => !named.includes(state)),
    remark: ': a flow is replicated once it has reached one of these states',
  };
}

function addresses({ isAccept, items, virtualAddresses }: Selection, note: TakeNote): Converted {
  const values = items.flatMap((item) => canonicalPrefix(addressOf(item, note) ?? '') ?? []);
  if (isAccept) return { key: 'addresses', values, remark: ', which also matches NAT addresses' };
  const hasVip = virtualAddresses.some((it) => values.includes(canonicalPrefix(it) ?? ''));
  const remark = hasVip ? '; flows with NAT to a virtual IP in it are still replicated' : '';
  return { key: 'ignoreEndpoints', values, remark };
}
