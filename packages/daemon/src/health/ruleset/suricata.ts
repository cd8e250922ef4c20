import { stat } from 'node:fs/promises';
import { parse } from 'yaml';
import type { Host } from '../host/host.ts';

export interface SuricataInstance {
  readonly queues: readonly number[];
  /** Why it may drop a connection whose start it has not seen; null if it does not. */
  readonly doubt: string | null;
}

type Settings = Readonly<Record<string, unknown>>;

const instancesMax = 16;
const queuesPerOptionMax = 1_024;
const fileBytesMax = 1024 * 1024;
/** The unit of the start time in /proc/PID/stat. */
const tickMs = 10;

/** The Suricata processes of this network namespace. */
export async function suricataInstances(host: Host): Promise<SuricataInstance[]> {
  const processes = (await host.processes('Suricata-Main')).slice(0, instancesMax);
  return await Promise.all(
    processes.map(async (it) => ({ queues: queuesOf(it), doubt: await doubtOf(it, host) })),
  );
}

function queuesOf(command: string): number[] {
  return [...command.matchAll(/ -q ?(\d+)(?::(\d+))?/g)].flatMap(([, first, last = first]) => {
    const length = Math.min(Number(last) - Number(first) + 1, queuesPerOptionMax);
    return Array.from({ length }, (_, at) => Number(first) + at);
  });
}

async function doubtOf(command: string, host: Host): Promise<string | null> {
  const options = command.matchAll(/ --set[ =]stream\.([\w-]+) ?= ?(\S+)/g);
  const given: Settings = Object.fromEntries(Array.from(options, ([, key, value]) => [key, value]));
  const inFile = await streamSettings(command, host);
  if (typeof inFile === 'string') return acceptsMidstream(given) ? null : inFile;
  return acceptsMidstream({ ...inFile, ...given })
    ? null
    : 'Suricata runs without stream.midstream';
}

function acceptsMidstream({ midstream, 'midstream-policy': policy = 'auto' }: Settings): boolean {
  return policy === 'auto'
    ? /^(?:true|yes|on|1)$/i.test(String(midstream))
    : /^(?:ignore|pass-flow|bypass)$/.test(String(policy));
}

/** @returns the section `stream` that the process has loaded, or why that is not known */
async function streamSettings(command: string, host: Host): Promise<Settings | string> {
  const file = / -c ?(\S+)/.exec(command)?.[1] ?? '/etc/suricata/suricata.yaml';
  const info = file.startsWith('/') ? await stat(file).catch(() => null) : null;
  const text = info?.isFile() && info.size <= fileBytesMax ? await host.read(file) : null;
  if (info === null || text === null) return `${file} cannot be read`;
  if (/^include:/m.test(text) || command.includes(' --include'))
    return `${file} includes other files`;
  if (info.mtimeMs > (await startMsOf(command, host)))
    return `${file} has changed since Suricata started`;
  // To parse the whole file would block the event loop.
  const section =
    /^\uFEFF?stream:.*(?:\r?\n(?:[ \t#].*)?)*?(?=\r?\n[^\s#]|(?![\s\S]))/m.exec(text)?.[0] ?? '';
  try {
    return { ...parse(section, { logLevel: 'error', uniqueKeys: false })?.stream };
  } catch {
    return `the section stream of ${file} cannot be parsed`;
  }
}

/** On the wall clock, rounded up. */
async function startMsOf(command: string, host: Host): Promise<number> {
  const fields = (await host.read(`/proc/${Number.parseInt(command, 10)}/stat`))?.split(' ');
  const uptimeMs = 1000 * Number.parseFloat((await host.read('/proc/uptime')) ?? '');
  return Date.now() - uptimeMs + (Number(fields?.[21]) + 1) * tickMs || 0;
}
