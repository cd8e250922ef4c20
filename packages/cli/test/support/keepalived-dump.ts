import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import type { KeepalivedConf, Tracker, Weighted } from '@raftwall/keepalived/conf';
import type { TestNamespace } from '../../../netlink/test/support/namespace.ts';

/** Starts the real keepalived as `fw1`, and stops it after its dump and a line that matches `until`. @returns Its log. */
export async function runKeepalived(
  namespace: TestNamespace,
  file: string,
  until = /-< Interfaces >-/,
): Promise<readonly string[]> {
  const directory = dirname(file);
  const child = spawn(
    'ip',
    [
      ...['netns', 'exec', namespace.name, 'keepalived', '--dont-fork', '--vrrp', '--no-syslog'],
      ...['--log-console', '--dump-conf', '--config-id', 'fw1', '--use-file', file],
      ...['--pid', join(directory, 'main.pid'), '--vrrp_pid', join(directory, 'vrrp.pid')],
      ...['--bfd_pid', join(directory, 'bfd.pid')],
    ],
    {
      env: { ...process.env, TMPDIR: directory },
      stdio: ['ignore', 'ignore', 'pipe'],
      detached: true,
    },
  );
  const closed = once(child, 'close');
  // Its clean stop takes a second, and the namespace is deleted anyway.
  const kill = (): boolean => process.kill(-child.pid!, 'SIGKILL');
  const timer = setTimeout(kill, 30_000);
  const log: string[] = [];
  for await (const line of createInterface({ input: child.stderr })) {
    log.push(line.replace(/^.*? \d{4}: /, ''));
    if (!until.test(line)) continue;
    kill();
    break;
  }
  clearTimeout(timer);
  child.stderr.resume();
  await closed;
  return log;
}

/** The lines of each instance, group, script and track file, by heading. */
type Summary = Record<string, readonly string[]>;

const compared =
  /^ {3}(VRRP Version|Wantstate|Priority|Advert interval|Preempt( delay)?|Send advert after receive higher priority advert|Command|Weight|File) = /;
const lists = /^ {3}(Virtual IP|Tracked (files|scripts)|VRRP member instances)/;

/** What keepalived's dump says about the settings that raftwall reads. */
export function dumpSummary(log: readonly string[]): Summary {
  const summary: Record<string, string[]> = {};
  let lines: string[] = [];
  let isInList = false;
  for (const line of log) {
    if (/^ \S/.test(line)) {
      lines = [];
      const heading = /^ (VRRP (Instance|Sync Group|Script|notify fifo)|Track file) = [^,]*/.exec(
        line,
      );
      if (heading !== null) summary[heading[0].trim()] = lines;
    } else if (/^ {3}\S/.test(line)) {
      isInList = lists.test(line);
      if (compared.test(line)) lines.push(normalized(line));
    } else if (isInList && /^ {5}\S/.test(line)) lines.push(normalized(line));
  }
  return sorted(summary);
}

function normalized(line: string): string {
  return line
    .trim()
    .replace(/^([^/ ]+)\S*(?: brd \S+)? dev (?:\S+@)?(\S+).*/, '$1 dev $2')
    .replace(/^(Advert interval = \d+) sec$/, '$1000 milli-sec')
    .replace(/^Command = '[^']*\//, "Command = '")
    .replace(/, weight/, ' weight');
}

/** The same for raftwall's reading. */
export function confSummary(conf: KeepalivedConf): Summary {
  const weight = (it: Weighted): string => `${it.weight}${it.reverse ? ' reverse' : ''}`;
  const tracked = ({ trackFiles, trackScripts }: Tracker): string[] =>
    [...trackFiles, ...trackScripts].map((it) => `${it.name} weight ${weight(it)}`);
  const summary: Summary = {};
  for (const { path } of conf.fifos) summary[`VRRP notify fifo = ${path}`] = [];
  for (const it of conf.instances) {
    summary[`VRRP Instance = ${it.name}`] = [
      `VRRP Version = ${it.version}`,
      `Wantstate = ${it.state}`,
      `Priority = ${it.priority}`,
      `Advert interval = ${it.advertIntervalMs} milli-sec`,
      `Preempt = ${it.nopreempt ? 'disabled' : 'enabled'}`,
      ...(it.preemptDelayMs > 0 ? [`Preempt delay = ${it.preemptDelayMs / 1000} secs`] : []),
      `Send advert after receive higher priority advert = ${it.answersHigherPriority}`,
      ...it.addresses.map(({ address, device }) => `${address} dev ${device}`),
      ...tracked(it),
    ];
  }
  for (const it of conf.groups)
    summary[`VRRP Sync Group = ${it.name}`] = [...it.members, ...tracked(it)];
  // keepalived forgets a track file that nothing tracks.
  const used = [...conf.instances, ...conf.groups].flatMap((it) => it.trackFiles);
  for (const it of conf.trackFiles.filter(({ name }) => used.some((use) => use.name === name))) {
    summary[`Track file = ${it.name}`] = [`File = ${it.file}`, `Weight = ${weight(it)}`];
  }
  for (const it of conf.scripts) {
    const command = it.command.map((word, i) => `'${i === 0 ? word.replace(/.*\//, '') : word}'`);
    summary[`VRRP Script = ${it.name}`] = [
      `Command = ${command.join(' ')}`,
      `Weight = ${weight(it)}`,
    ];
  }
  return sorted(summary);
}

function sorted(summary: Summary): Summary {
  return Object.fromEntries(Object.entries(summary).map(([key, lines]) => [key, lines.toSorted()]));
}
