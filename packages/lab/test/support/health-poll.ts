import { setTimeout as sleep } from 'node:timers/promises';
import { readUnixHttp } from '../../src/raftwall-daemon.ts';

/** Reads the status of every daemon that runs, ten times a second, while the work goes on. @returns all answers */
export async function statusesDuring(sockets: readonly string[], work: () => Promise<unknown>) {
  const statuses = [];
  let isOver = false;
  const poll = async (socketPath: string) => {
    for (; !isOver; await sleep(100)) {
      const answer = await readUnixHttp(socketPath, '/v1/status').catch(() => null);
      if (answer !== null) statuses.push(JSON.parse(answer.body));
    }
  };
  const polls = sockets.map(poll);
  try {
    await work();
  } finally {
    isOver = true;
    await Promise.all(polls);
  }
  return statuses;
}

/** Each error once, with the node that reported it. */
export function errorsIn(statuses): string[] {
  const errors = statuses.flatMap(({ node, health }) =>
    health.problems
      .filter(({ severity }) => severity === 'error')
      .map(({ code, reason = '', message }) => `${node}: ${code} ${reason}: ${message}`),
  );
  return [...new Set(errors)];
}
