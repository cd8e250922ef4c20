import { InvalidArgumentError } from 'commander';

/** The filters of `flows` and `explain`, by their names in the API: flags and help. */
export const FLOW_FILTERS = {
  key: ['--key <key>', 'the flow with this key, as shown by --json'],
  proto: ['-p, --proto <name>', 'protocol: a name such as tcp, or a number'],
  src: ['-s, --src <prefix>', 'original source: address or prefix'],
  dst: ['-d, --dst <prefix>', 'original destination: address or prefix'],
  sport: ['--sport <port>', 'original source port'],
  dport: ['--dport <port>', 'original destination port'],
  replySrc: ['-r, --reply-src <prefix>', 'reply source: address or prefix'],
  replyDst: ['-q, --reply-dst <prefix>', 'reply destination: address or prefix'],
  replySport: ['--reply-sport <port>', 'reply source port'],
  replyDport: ['--reply-dport <port>', 'reply destination port'],
  natAddress: [
    '--nat-address <prefix>',
    'public address: source after SNAT, or destination before DNAT',
  ],
  natPort: ['--nat-port <port>', 'public port: source after SNAT, or destination before DNAT'],
  state: ['--state <state>', 'TCP, SCTP or DCCP state, such as ESTABLISHED'],
  zone: ['--zone <zone>', 'conntrack zone'],
  mark: ['--mark <mark>', 'conntrack mark, decimal or hexadecimal'],
  limit: ['--limit <count>', 'maximum number of flows'],
} as const;

/** The filters as the command line gives them. */
export type FlowFilterOptions = { readonly [Name in keyof typeof FLOW_FILTERS]?: string };

/** The filters among all options of a command. */
export function onlyFilters(options: FlowFilterOptions): FlowFilterOptions {
  return Object.fromEntries(Object.entries(options).filter(([name]) => name in FLOW_FILTERS));
}

/** `replySrc` is `--reply-src`. */
export function flagOf(name: string): string {
  return `--${name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

/** A second value would replace the first, and a delete would silently miss that one's flows. */
export function onlyOnce(value: string, earlier?: string): string {
  if (earlier === undefined || earlier === value) return value;
  throw new InvalidArgumentError(`It is already ${earlier}. Run the command once for each value.`);
}
