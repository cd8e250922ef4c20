import { connect, type Socket } from 'node:net';
import type { Address } from 'raft-ts';

/** An address at which this member reaches another one. */
export interface MemberLink {
  readonly member: string;
  readonly address: Address;
}

/** TCP repeats a lost SYN only after a second. The wait is counted in attempts, so that a stall of this process does not use it up. */
const attemptMs = 250;
const attemptsMax = { before: 3, after: 8 } as const;

/** The links that take a new connection before a change. */
export async function workingLinks(links: readonly MemberLink[]): Promise<MemberLink[]> {
  const results = await Promise.all(links.map((it) => connects(it.address, attemptsMax.before)));
  return links.filter((_, at) => results[at]);
}

/** The open connections outlast rules that would keep the members apart after a restart. */
export async function linkFailures(links: readonly MemberLink[]): Promise<string[]> {
  const results = await Promise.all(links.map((it) => connects(it.address, attemptsMax.after)));
  return links
    .filter((_, at) => !results[at])
    .map(
      ({ member, address: { host, port } }) =>
        `a new member connection to ${member} (${host}, TCP port ${port}) fails`,
    );
}

function connects(address: Address, attempts: number): Promise<boolean> {
  return new Promise((resolve) => {
    const sockets: Socket[] = [];
    const end = (hasConnected: boolean): void => {
      clearInterval(timer);
      for (const socket of sockets) socket.destroy();
      resolve(hasConnected);
    };
    const attempt = (): void => {
      if (sockets.length < attempts)
        sockets.push(connect(address, () => end(true)).on('error', () => undefined));
      else end(false);
    };
    const timer = setInterval(attempt, attemptMs);
    attempt();
  });
}
