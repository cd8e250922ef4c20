import type { Namespace } from '../../src/index.ts';
import { LineProcess } from './line-process.ts';

/** Runs one command of many-hosts.mjs at a time. The process ends with the namespace. */
export function trafficOf(host: Namespace) {
  const process = new LineProcess(host, 'many-hosts', []);
  return (...command) => process.ask<number>(JSON.stringify(command));
}

export const addresses = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, at) => `${prefix}${30 + at}`);

/** Gives the host these addresses, and serves on them. */
export async function serveOn(host: Namespace, all: readonly string[]) {
  await host.ip(all.map((it) => `address add ${it} dev eth0 ${it.includes(':') ? 'nodad' : ''}`));
  await trafficOf(host)('serve', all);
}

/** Linux counts an ICMP error also when it ignores it, as it does during connect(). */
export async function unreachableErrors(host: Namespace) {
  const { kernel } = JSON.parse(await host.exec('nstat', ['-j', '-a', '-s', '-z']));
  return kernel.IcmpInDestUnreachs + kernel.Icmp6InDestUnreachs;
}

export async function retransmissions(...hosts: Namespace[]) {
  const texts = await Promise.all(hosts.map((it) => it.exec('nstat', ['-j', '-a', '-s', '-z'])));
  return texts.reduce((sum, it) => sum + JSON.parse(it).kernel.TcpRetransSegs, 0);
}
