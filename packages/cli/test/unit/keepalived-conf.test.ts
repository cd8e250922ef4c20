import { execFileSync } from 'node:child_process';
import { readFileSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import {
  type KeepalivedConf,
  KeepalivedConfError,
  readKeepalivedConf,
} from '@raftwall/keepalived/conf';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { confSummary } from '../support/keepalived-dump.ts';
import { directoryWith, FIXTURES } from '../support/keepalived-files.ts';

const fixture = (name: string): string => readFileSync(join(FIXTURES, `${name}.conf`), 'utf8');
const plain = fixture('plain');

function read(main: string | Buffer, more: Record<string, string> = {}): KeepalivedConf {
  return readKeepalivedConf(join(directoryWith({ main, ...more }), 'main'), 'fw1');
}

const remarksOf = ({ remarks }: KeepalivedConf): string[] =>
  remarks.map(({ text }) => text.replace(/^\S*\//, ''));

describe('keepalived.conf', () => {
  it('gives what deploy/keepalived has', () => {
    const conf = readKeepalivedConf(
      join(import.meta.dirname, '../../../../deploy/keepalived/strict.conf'),
    );
    const ready = { name: 'ready', weight: 0, reverse: true };
    expect(conf).toMatchObject({
      fifos: [{ path: '/var/lib/raftwall/keepalived/fifo', user: 'raftwall' }],
      trackFiles: [{ ...ready, file: '/var/lib/raftwall/keepalived/ready' }],
      groups: [
        { name: 'G1', members: ['G1_eth1', 'G1_eth0'], isWeighted: false, trackFiles: [ready] },
      ],
      instances: [
        {
          ...{ name: 'G1_eth1', state: 'BACKUP', priority: 253, advertIntervalMs: 300 },
          ...{ nopreempt: true, version: 3, addresses: [{ address: '192.168.0.100' }] },
        },
        { name: 'G1_eth0', addresses: [{ address: '192.168.1.100', device: 'eth0' }] },
      ],
      remarks: [],
    });
  });

  it.each([
    ...['include', 'oneline-group', 'oneline-unicast-peer', 'variable-plain'].map((it) => [
      it,
      fixture(it),
      [],
    ]),
    ['CRLF', plain.replaceAll('\n', '\r\n'), []],
    ['tabs and comments', plain.replaceAll(' ', '\t ').replaceAll('\n', ' ! "}\n'), []],
    ['braces on the next line', plain.replaceAll(' {', '\n\n{'), []],
    ['Latin-1', Buffer.from(`# grün\n${plain}`, 'latin1'), []],
    ['a byte-order mark', `\ufeff${plain}`, ['error']],
    ['a byte-order mark before a comment', `\ufeff# fw1\n${plain}`, ['warning']],
    ['CR', plain.replaceAll('\n', '\r'), ['error']],
  ] as [string, string | Buffer, string[]][])(
    '%s gives the result of the plain file',
    (_, text, severities) => {
      const conf = read(text);
      expect(confSummary(conf)).toEqual(confSummary(read(plain)));
      expect(conf.remarks.map(({ severity }) => severity)).toEqual(severities);
    },
  );

  it('names each mistake with its file and line', () => {
    expect(remarksOf(read('include mistakes.conf'))).toMatchInlineSnapshot(`
      [
        "mistakes.conf:3: keepalived ignores state master: the state must be MASTER or BACKUP, in upper case",
        "mistakes.conf:6: priority 300 is not a number from 1 to 255",
        "mistakes.conf:7: advert_int 0,5 is not a number from 0.01 to 255",
        "mistakes.conf:8: keepalived 2.2.7 ignores the unknown keyword Nopreempt in vrrp_instance (keywords are lower case)",
        "mistakes.conf:9: keepalived ignores track_file late, which is not defined above",
        "mistakes.conf:11: keepalived ignores 192.0.2.2 after the address 192.0.2.1",
        "mistakes.conf:12: keepalived ignores 192.0.2.300, which is not an IP address",
        "mistakes.conf:13: keepalived ignores $UNDEFINED, which is not an IP address",
        "mistakes.conf:14: keepalived ignores fd00::1 in an IPv4 instance",
        "mistakes.conf:15: keepalived ignores the invalid prefix length of 192.0.2.3/33",
        "mistakes.conf:16: keepalived ignores the address 192.0.2.4 because of its invalid dev",
        "mistakes.conf:17: keepalived ignores this invalid loop",
        "mistakes.conf:20: raftwall skips the unknown block virtual_ip_address in vrrp_instance. If keepalived does not know it either, its } closes vrrp_instance",
        "mistakes.conf:25: keepalived ignores a second vrrp_instance A",
        "mistakes.conf:26: no file matches missing.conf",
      ]
    `);
  });

  it.each([
    ['vrrp_instance A {\n', /^main:1: vrrp_instance has no closing \}/],
    ['global_defs\nrouter_id a\n}', /^main:1: \{ is missing/],
    ['global_defs { router_id "a }\n}', /^main:1: unmatched quote/],
    ['vrrp_instance A { state BACKUP priority 5 }', /ignores priority 5 after state BACKUP/],
    ['vrrp_instance A { priority\u00a05 }', /unknown keyword priority\\u\{a0\}5/],
    ['vrrp_instance A { interface $IF }', /\$IF has an undefined parameter/],
    ['include gone.d/*.conf', /no file matches gone\.d/],
    ['include conf.d', /conf\.d, which is a directory/],
    ['@fw1 include plain.conf', /does not support an include with a conditional/],
    [`#${' '.repeat(1_100)}`, /splits this line/],
    ['global_defs {\nvrrp_notify_fifo /f\nscript_user root\n}', /^main:3: script_user follows/],
  ])('reports a problem (%#)', (text, remark) => {
    expect(remarksOf(read(text))).toEqual([expect.stringMatching(remark)]);
  });

  it('names an undefined parameter in braces, which keepalived takes for a block', () => {
    expect(remarksOf(read(`vrrp_instance VI_\${N} { }`))).toContain(
      `main:1: \${N} is not a defined parameter`,
    );
  });

  it('takes the host name as config id, and reports conditionals that all name other hosts', () => {
    const id = hostname().split('.')[0];
    const directory = directoryWith({ here: `@${id} vrrp_instance A { }`, other: `@${id}x a` });
    expect(readKeepalivedConf(join(directory, 'here'))).toMatchObject({
      instances: [{ name: 'A' }],
      remarks: [],
    });
    expect(remarksOf(readKeepalivedConf(join(directory, 'other')))).toEqual([
      expect.stringMatching(/^other:1: .*--keepalived-id/),
    ]);
  });

  it('gives a result or a clear refusal for any text', () => {
    const file = join(directoryWith(), 'main');
    const pieces = ['templates', 'styles']
      .map(fixture)
      .join('')
      .split(/(\s+|[{}(),])/);
    const extra = ['"', '\\', '\ninclude ', '[', ']', '*', '-'];
    const mutated = fc
      .tuple(fc.nat(pieces.length - 1), fc.nat(4), fc.array(fc.constantFrom(...pieces, ...extra)))
      .map(([at, count, put]) => pieces.toSpliced(at, count, ...put).join(''));
    const pattern = fc.string().map((it) => `include ${it.replaceAll('/', '')}`);
    fc.assert(
      fc.property(fc.oneof(fc.string(), pattern, mutated), (text) => {
        writeFileSync(file, text);
        try {
          readKeepalivedConf(file, 'fw1');
        } catch (error) {
          expect(error).toBeInstanceOf(KeepalivedConfError);
        }
      }),
      { numRuns: 500 },
    );
  });
});

describe('limits of keepalived.conf', () => {
  const chain = (count: number, text: (next: number) => string): Record<string, string> =>
    Object.fromEntries(Array.from({ length: count }, (_, i) => [`f${i}`, text(i + 1)]));

  it.each([
    ['an include loop', 'include a', { a: '\ninclude ./m*n' }, /a:2: include loop/],
    ['deep includes', 'include f0', chain(40, (next) => `include f${next}`), /more than 32 deep/],
    [
      'includes that double',
      'include f0',
      chain(20, (n) => `include f${n}\n`.repeat(2)),
      /1,000 included/,
    ],
    ['many braces', `include ${'{a,b}'.repeat(40)}`, {}, /1,000 included/],
    [
      'a wide search',
      `include ${'*/../'.repeat(9)}*`,
      { 'a/a': '', 'b/b': '', 'c/c': '' },
      /20,000 directory/,
    ],
    [
      'files that add up',
      'include a\ninclude a',
      { a: `#${'x'.repeat(999)}\n`.repeat(600) },
      /1 MiB/,
    ],
    ['a huge ~SEQ', '~SEQ(I, 1, 99999999999999999999)', {}, /main:1: more than 100,000/],
    ['nested ~SEQ', '~SEQ(A, 999) ~SEQ(B, 999) ~SEQ(C, 999) x', {}, /100,000/],
    ['long lines in a loop', `~SEQ(A, 9999) ${'x'.repeat(900)}`, {}, /4 MiB/],
    ['a parameter that is itself', '$A=$A\n$A', {}, /main:2: more than 100,000/],
    ['a parameter that grows', '$A=$A $A\n$A', {}, /main:2: .* 1023 bytes/],
    ['a multi-line parameter that has itself', '$A=x \\\n$A\n$A', {}, /32 deep/],
    ['UTF-16', Buffer.from(`\ufeff${plain}`, 'utf16le'), {}, /UTF-16/],
  ])('refuses %s', (_, main, more, message) => {
    expect(() => read(main, more)).toThrow(message);
  });

  it('refuses a 100 MB file, a FIFO and a device, also in an include', () => {
    const directory = directoryWith({ huge: '' });
    truncateSync(join(directory, 'huge'), 100_000_000);
    execFileSync('mkfifo', [join(directory, 'fifo')]);
    symlinkSync('/dev/zero', join(directory, 'zero'));
    for (const name of ['huge', 'fifo', 'zero']) {
      const message = name === 'huge' ? /more than 1 MiB/ : /is not a regular file/;
      expect(() => readKeepalivedConf(join(directory, name))).toThrow(message);
      expect(() => read(`include ${join(directory, name)}`)).toThrow(message);
    }
  });
});
