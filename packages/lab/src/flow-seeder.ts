import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { plan } from './address-plan.ts';
import type { Namespace } from './namespace.ts';

const PORTS_PER_SOURCE = 50_000;

/**
 * Puts established TCP flows of other hosts into a firewall's kernel, by `conntrack --load-file`.
 * Every second one is translated as rule 6 does it.
 * @param first number of the first one; flows of equal numbers are the same. Default 0
 * @param directory a file of about 200 bytes a flow is made there, and removed
 */
export async function seedFlows(
  namespace: Namespace,
  options: { readonly count: number; readonly first?: number; readonly directory: string },
): Promise<void> {
  const { first = 0 } = options;
  await load(namespace, options, (i) => seedLine(first + i));
}

/** Puts idle UDP streams into it, which outlast a test. */
export async function seedStreams(
  namespace: Namespace,
  options: { readonly count: number; readonly directory: string },
): Promise<void> {
  await load(namespace, options, streamLine);
}

/** Puts flows of forged sources into it, as a SYN flood makes them: nobody answers, and they end after five seconds. */
export async function floodFlows(
  namespace: Namespace,
  options: { readonly count: number; readonly directory: string },
): Promise<void> {
  await load(namespace, options, floodLine);
}

async function load(
  namespace: Namespace,
  { count, directory }: { readonly count: number; readonly directory: string },
  lineOf: (i: number) => string,
): Promise<void> {
  const file = join(directory, `seed-${process.pid}.txt`);
  writeFileSync(file, Array.from({ length: count }, (_, i) => lineOf(i)).join(''));
  try {
    await namespace.exec('conntrack', ['--load-file', file], { timeoutMs: 120_000 });
  } finally {
    rmSync(file, { force: true });
  }
}

function seedLine(i: number): string {
  const source = `10.50.0.${1 + Math.floor(i / PORTS_PER_SOURCE)}`;
  const port = 10_000 + (i % PORTS_PER_SOURCE);
  // One destination port for each source keeps the translated tuples apart.
  const service = 10_000 + Math.floor(i / PORTS_PER_SOURCE);
  const nat = i % 2 === 0 ? '' : ` --src-nat ${plan.virtualRight}:${port}`;
  return (
    `-I -p tcp -s ${source} -d ${plan.hostB} --sport ${port} --dport ${service}` +
    ` --state ESTABLISHED --status ASSURED,SEEN_REPLY --timeout 86400${nat}\n`
  );
}

function streamLine(i: number): string {
  const source = `10.50.0.${1 + Math.floor(i / PORTS_PER_SOURCE)}`;
  const port = 10_000 + (i % PORTS_PER_SOURCE);
  return `-I -p udp -s ${source} -d ${plan.hostB} --sport ${port} --dport 53 --status ASSURED,SEEN_REPLY --timeout 3000\n`;
}

function floodLine(i: number): string {
  const source = `10.61.${Math.floor(i / 250) % 250}.${1 + (i % 250)}`;
  const port = 1024 + Math.floor(i / 62_500);
  return `-I -p tcp -s ${source} -d ${plan.hostB} --sport ${port} --dport 80 --state SYN_SENT --timeout 5\n`;
}
