import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { slowdown } from '../../../daemon/test/support/slowdown.ts';
import { TestNamespace } from '../../../netlink/test/support/namespace.ts';
import { convert } from '../../src/import/convert.ts';
import { parseConntrackd } from '../../src/import/parser.ts';

const WRAPPER = fileURLToPath(new URL('../../../../deploy/conntrackd/conntrackd', import.meta.url));
const RAFTWALLD = fileURLToPath(new URL('../../../daemon/bin/raftwalld', import.meta.url));
const RAFTWALL = fileURLToPath(new URL('../../bin/raftwall', import.meta.url));
const waitMs = { timeout: 40_000 * slowdown, interval: 100 };
const namespace = new TestNamespace('conntrackd');
const directory = mkdtempSync(join(tmpdir(), 'raftwall-real-'));
const daemons: ChildProcess[] = [];
const noHints = { virtualAddresses: [], instance: null };

afterAll(async () => {
  const running = daemons.filter((it) => it.kill('SIGKILL'));
  await Promise.all(running.map((it) => once(it, 'exit')));
  namespace.dispose();
  rmSync(directory, { recursive: true });
});

function run(...args: string[]): string {
  const env = { ...process.env, RAFTWALL };
  const options = { cwd: directory, env, encoding: 'utf8' } as const;
  const { stdout, stderr } = spawnSync('ip', ['netns', 'exec', namespace.name, ...args], options);
  return stdout + stderr;
}

function start(...args: string[]): void {
  const options = { cwd: directory, stdio: 'ignore' } as const;
  daemons.push(spawn('ip', ['netns', 'exec', namespace.name, ...args], options));
}

describe('the parser', () => {
  /** A client command reads the whole file before it finds that no daemon runs. */
  function isAccepted(text: string): boolean {
    writeFileSync(
      join(directory, 't.conf'),
      `${text}\nGeneral { UNIX { Path ${directory}/none } }\n`,
    );
    return run('conntrackd', '-C', 't.conf', '-s').includes("can't connect");
  }

  it.each([
    'Sync { Mode nack { } } Sync { Mode PERSISTENT { } Mode NoTrack { StartupResync YES } }',
    'Sync { UDP Default { IPv4_address ::1 IPv6_address abc Interface br-lan_1.2 Port 0 } }',
    'Sync { Multicast { IPv6_address ff02::50 IPv6_interface 10.0.0.1 } Options { ExpectationSync { } } }',
    'Sync { TCP { IPv4_address 010.0.0.0001/0024 ErrorQueueLength 1 } PurgeTimeout 1 }',
    'General { Nice +5 Nice -5 Syslog user Scheduler { Type rr Priority 1 } }',
    'General { LockFile /run/a#b{c}.lock }',
    'General{HashSize 1HashLimit 2 Nice+5\rPollSecs\n\n# a comment {\n1}#',
    'General { Filter { Protocol Accept { } Protocol Ignore { tcp ax.25 Mystery } } Filter { } }',
    'General { Filter { State Accept { for TCP LISTEN for TCP CLOSE CLOSED for TCP } } }',
    'General { Filter { Address Ignore { IPv4_address 1.1.1.1/333IPv6_address ::/0 } } }',
    'Helper { Setup yes QueueNum 1 QueueLen 2 }',
    'Helper { Type ftp inet tcp { QueueNum 0 Policy ftp { ExpectMax 1 ExpectTimeout 300 } } }',
    'Stats { LogFile /var/log/x Syslog local7 }',
  ])('accepts what conntrackd accepts: %j', (text) => {
    expect(isAccepted(text)).toBe(true);
    const { notes } = convert(parseConntrackd(text), noHints);
    expect(notes.filter((note) => note.text.includes('not known'))).toEqual([]);
  });

  it.each([
    'General { HashSize }',
    'General { HashSize 1; }',
    'General { Family IPv4 }',
    'Sync { Mode FTFW { RefreshTime 1 } }',
    'General { Filter { Protocol { TCP } } }',
    'General { } }',
  ])('refuses what conntrackd refuses: %j', (text) => {
    expect(isAccepted(text)).toBe(false);
    expect(() => parseConntrackd(text)).toThrow(/^line 1, column \d+/);
  });
});

describe('beside conntrackd, with its imported filter', () => {
  const conf = `Sync {
  Mode NOTRACK { }
  TCP { IPv4_address 127.0.0.1 IPv4_Destination_Address 127.0.0.1 Port 3780 Interface lo }
  Options { ExpectationSync on }
}
General {
  LockFile ${directory}/lock
  UNIX { Path ${directory}/ctl }
  Filter From Userspace {
    Protocol Accept { UDP }
    Protocol Accept { TCP }
    Address Ignore { IPv4_address 127.0.0.1 }
    Address Ignore { IPv4_address 192.168.1.96/28 }
  }
}
`;
  const theirs = (...args: string[]): string => run('conntrackd', '-C', 'a.conf', ...args);
  const ours = (...args: string[]): string => run(WRAPPER, '-C', 'a.conf', ...args);
  const portsOf = (listing: string): string[] =>
    [...listing.matchAll(/^\w+ .*? sport=(\d+)/gm)].map((match) => match[1] ?? '').sort();

  /** By source port: protocol, source, destination, reply source, reply destination. */
  const flows = {
    1: 'udp 10.1.0.1 10.2.0.1 10.2.0.1 10.1.0.1',
    2: 'udp 10.1.0.1 10.2.0.1 10.2.0.1 192.168.1.100',
    3: 'udp 10.2.0.1 192.168.1.100 10.1.0.1 10.2.0.1',
    4: 'udp 192.168.1.97 10.2.0.1 10.2.0.1 192.168.1.97',
    5: 'udp 10.2.0.1 10.3.0.1 192.168.1.97 10.2.0.1',
    6: 'udplite 10.1.0.1 10.2.0.1 10.2.0.1 10.1.0.1',
  };

  beforeAll(async () => {
    namespace.track();
    for (const [port, flow] of Object.entries(flows)) {
      const [protocol, s, d, r, q] = flow.split(' ');
      namespace.run(
        `conntrack -I -p ${protocol} -s ${s} -d ${d} -r ${r} -q ${q} --sport ${port} --dport 9 --reply-port-src 9 --reply-port-dst ${port} -t 900 -u SEEN_REPLY,ASSURED`,
      );
    }
    const config = {
      cluster: { name: 'one', members: [{ id: 'a', address: '127.0.0.1' }] },
      node: { id: 'a', dataDir: join(directory, 'data') },
      peers: { insecure: true },
      api: { socket: join(directory, 'api') },
      capture: convert(parseConntrackd(conf), noHints).capture,
    };
    writeFileSync(join(directory, 'a.conf'), conf);
    writeFileSync(join(directory, 'a.conf.raftwall'), `RAFTWALL_SOCKET=${directory}/api\n`);
    writeFileSync(join(directory, 'a.yaml'), JSON.stringify(config));
    start('conntrackd', '-C', 'a.conf');
    start(RAFTWALLD, '--config', 'a.yaml');
    await vi.waitFor(() => expect(portsOf(ours('-i'))).toContain('3'), waitMs);
  }, 60_000 * slowdown);

  it('raftwall replicates the same flows', () => {
    expect(portsOf(theirs('-i'))).toEqual(['1', '2', '3']);
    expect(portsOf(ours('-i'))).toEqual(['1', '2', '3']);
  });

  /** The lines without their values. */
  const shapeOf = (text: string): string[] =>
    text
      .split('\n')
      .map((line) => line.replace(/ *\d+/g, '#').replace(/(server|client|status)=\w+/g, '$1'));

  it.each(['ct', 'network', 'cache', 'runtime', 'link', 'queue', 'expect'])(
    "-s %s has conntrackd's headings, in its order and form",
    (topic) => {
      const headingsOf = (text: string): string[] =>
        shapeOf(text).filter((line, i, all) => line !== '' && !all[i - 1]);
      const wanted = headingsOf(theirs('-s', topic));
      expect(wanted).not.toEqual([]);
      const text = ours('-s', topic);
      expect(headingsOf(text).filter((it) => wanted.includes(it))).toEqual(wanted);
      expect(text).not.toContain('unknown');
    },
  );

  it('-s has true values', () => {
    const text = ours('-s');
    const count = ours('-i').trimEnd().split('\n').length;
    const active = (heading: string): number =>
      Number(
        new RegExp(`^${heading}:\ncurrent active connections:\t +(\\d+)$`, 'm').exec(text)?.[1],
      );
    expect(['cache internal', 'cache external', 'cache stats'].map(active)).toEqual([
      count,
      0,
      count,
    ]);
    expect(text).toMatch(new RegExp(`^connections created:\\s+${count}$`, 'm'));
    expect(text).toContain('(active device=lo) server=disconnected client=disconnected:');
  });
});
