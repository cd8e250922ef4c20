import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { KeepalivedProcess } from '../../src/index.ts';

const trackFile = '/var/lib/raftwall/keepalived/ready';
const deployed = readFileSync(
  new URL('../../../../deploy/keepalived/follow.conf', import.meta.url),
  'utf8',
);
const socket = (protocol: string, queued = 0, drops = 0): string =>
  `  sl  local_address rem_address   st\n  42: 00000000:${protocol} 00000000:0000 07 00000000:${queued.toString(16).toUpperCase().padStart(8, '0')} 00:00000000 00000000     0        0 4711 2 0000000000000000 ${drops}\n`;

let proc: string;
let conf: string;

/** A procfs with a keepalived in this network namespace. */
beforeEach(() => {
  proc = mkdtempSync(join(tmpdir(), 'raftwall-proc-'));
  conf = join(proc, 'keepalived.conf');
  mkdirSync(join(proc, 'self/net'), { recursive: true });
  mkdirSync(join(proc, '7'));
  symlinkSync(join(proc, 'self/net'), join(proc, '7/net'));
  writeFileSync(join(proc, 'self/net/raw'), socket('0070'));
  writeFileSync(join(proc, '7/comm'), 'keepalived\n');
  writeFileSync(join(proc, '7/cmdline'), `keepalived\0--dont-fork\0-f\0${conf}\0`);
});
afterEach(() => rmSync(proc, { recursive: true }));

it('keepalived runs while there is a raw socket for VRRP or AH', () => {
  const process = new KeepalivedProcess(proc);
  const running = ['0070', '0033', '0001'].map((protocol) => {
    writeFileSync(join(proc, 'self/net/raw'), socket(protocol));
    return process.isRunning();
  });
  expect(running).toEqual([true, true, false]);
  writeFileSync(join(proc, 'self/net/raw6'), socket('0070'));
  expect(process.isRunning()).toBe(true);
  rmSync(join(proc, 'self/net/raw'));
  expect(process.isRunning()).toBeNull();
});

it.each([
  ['tracks it', deployed, false],
  ['has another path', deployed.replace(`"${trackFile}"`, '/run/ready'), true],
  ['has it in a comment', deployed.replace('  file "', '  # file "'), true],
  ['defines it and does not track it', deployed.replace(/track_file \{[^}]*\}/, ''), true],
  ['includes other files', 'include conf.d/*.conf\n', false],
  ['has variables', '$FILE=/x\ntrack_file t { file $FILE }\n', false],
])('a configuration that %s', (_name, text, isReported) => {
  writeFileSync(conf, text);
  const process = new KeepalivedProcess(proc);
  process.isRunning();
  expect(process.configWithout(trackFile)).toBe(isReported ? conf : null);
});

it.each([
  ['fills', [832, 1664, 2496, 3328], 0, true],
  ['is full and drops', [212_992, 212_992, 212_992, 212_992], 3, true],
  ['is read in between', [832, 1664, 0, 2496], 0, false],
  ['is read slowly', [2496, 1664, 2496, 3328], 0, false],
  ['gets no adverts', [832, 832, 832, 832], 0, false],
])('a VRRP socket that %s', (_name, queue, drops, isHung) => {
  const process = new KeepalivedProcess(proc);
  const verdicts = queue.map((bytes, poll) => {
    writeFileSync(join(proc, 'self/net/raw'), socket('0070', bytes, poll * drops));
    process.isRunning(poll * 500);
    return process.isHung(poll * 500);
  });
  expect(verdicts).toEqual([false, false, false, isHung]);
});

it('ignores the keepalived of another network namespace', () => {
  writeFileSync(conf, 'global_defs {}\n');
  rmSync(join(proc, '7/net'));
  mkdirSync(join(proc, '7/net'));
  writeFileSync(join(proc, '7/net/raw'), socket('0070'));
  const process = new KeepalivedProcess(proc);
  expect([process.isRunning(), process.configWithout(trackFile)]).toEqual([true, null]);
});
