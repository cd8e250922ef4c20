import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { afterAll, describe, expect, it } from 'vitest';
import { DatagramRing } from '../../src/reading/datagram-ring.ts';
import { receiveInto } from '../../src/reading/receive-loop.ts';
import { NETLINK_ROUTE } from '../../src/socket/netlink-protocol.ts';
import { NetlinkSocket } from '../../src/socket/netlink-socket.ts';
import { TestNamespace } from '../support/namespace.ts';

const namespace = new TestNamespace('idle');
afterAll(() => namespace.dispose());

const built = (path: string): string => new URL(`../../dist/${path}`, import.meta.url).href;

/** Runs `ending` in a process whose reader thread blocks on a socket without a receive timeout. */
function runBlocked(protocol: number, ending: string): Promise<{ stdout: string }> {
  const script = `
    import { readdirSync, readFileSync } from 'node:fs';
    import { setTimeout as delay } from 'node:timers/promises';
    import { DatagramReader } from '${built('reading/datagram-reader.js')}';
    import { NetlinkSocket } from '${built('socket/netlink-socket.js')}';
    const socket = new NetlinkSocket({ protocol: ${protocol}, namespace: '${namespace.path}' });
    const reader = new DatagramReader(
      {
        script: new URL('${built('reading/reader-worker.js')}'),
        data: { pace: { paceMsMin: 0, paceMsMax: 0, paceEvents: 1 } },
        slots: 4, slotBytes: 1024, batchMax: 4, sliceMs: 0,
      },
      { socket, handlers: { onDatagrams: () => console.log('datagram'), onOverrun() {}, onFailure: console.log } },
    );
    const waits = (task) => readFileSync('/proc/self/task/' + task + '/wchan', 'utf8').includes('skb_wait');
    while (!readdirSync('/proc/self/task').some(waits)) await delay(5);
    ${ending}`;
  const args = ['--input-type=module', '--eval', script];
  return promisify(execFile)(process.execPath, args, { timeout: 20_000, killSignal: 'SIGKILL' });
}

describe('a reader does not depend on its receive timeout', () => {
  it.each([0, 12])('to stop, with netlink protocol %i', async (protocol) => {
    const ending = `await reader.stop(); reader.drain(); await reader.stop(); console.log('stopped');`;
    expect((await runBlocked(protocol, ending)).stdout).toBe('stopped\n');
  });

  it('to let the process exit', async () => {
    await expect(runBlocked(NETLINK_ROUTE, 'process.exit(7);')).rejects.toMatchObject({ code: 7 });
  });

  it('to report the end of a loss', () => {
    const ring = DatagramRing.allocate(4, 64);
    const socket = new NetlinkSocket({ protocol: NETLINK_ROUTE, namespace: namespace.path });
    ring.prepareWriter();
    ring.reportOverrun();
    expect(receiveInto(socket.fd, ring, () => {})).toBe(0);
    socket.close();
    expect(ring.takeLossEnd()).toBe(true);
  });
});
