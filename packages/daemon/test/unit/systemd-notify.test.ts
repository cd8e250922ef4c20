import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { SystemdNotifier, sendDatagram } from '../../src/runtime/systemd-notify.ts';
import { NotifySocket } from '../support/notify-socket.ts';

function recorder() {
  const sent: string[] = [];
  const errors: Error[] = [];
  return {
    sent,
    errors,
    dependencies: {
      pid: 42,
      sendDatagram: async (_path: string, bytes: Uint8Array) => {
        sent.push(Buffer.from(bytes).toString());
      },
      onError: (error: Error) => errors.push(error),
    },
  };
}

afterEach(() => vi.useRealTimers().unstubAllEnvs());

describe('systemd notification', () => {
  it('says ready and stopping, each once', async () => {
    const { sent, dependencies } = recorder();
    const notifier = new SystemdNotifier({ NOTIFY_SOCKET: '/run/n' }, dependencies);
    await notifier.ready('Member a\nof c');
    await notifier.stopping();
    expect(sent).toEqual(['READY=1\nSTATUS=Member a of c', 'STOPPING=1']);
  });

  it('feeds the watchdog twice per interval once ready, also while leaving, until closed', async () => {
    vi.useFakeTimers();
    const { sent, dependencies } = recorder();
    const environment = { NOTIFY_SOCKET: '/run/n', WATCHDOG_USEC: '2000000', WATCHDOG_PID: '42' };
    const notifier = new SystemdNotifier(environment, dependencies);
    await vi.advanceTimersByTimeAsync(5000);
    expect(sent).toEqual([]);
    await notifier.ready('up');
    await vi.advanceTimersByTimeAsync(2000);
    await notifier.stopping();
    await vi.advanceTimersByTimeAsync(1000);
    notifier.close();
    await vi.advanceTimersByTimeAsync(5000);
    expect(sent.slice(1)).toEqual(['WATCHDOG=1', 'WATCHDOG=1', 'STOPPING=1', 'WATCHDOG=1']);
  });

  it('leaves the watchdog of another process alone', async () => {
    vi.useFakeTimers();
    const { sent, dependencies } = recorder();
    const environment = { NOTIFY_SOCKET: '/run/n', WATCHDOG_USEC: '2000000', WATCHDOG_PID: '43' };
    await new SystemdNotifier(environment, dependencies).ready('up');
    await vi.advanceTimersByTimeAsync(5000);
    expect(sent).toHaveLength(1);
  });

  it('does nothing when systemd did not ask', async () => {
    const { sent, dependencies } = recorder();
    await new SystemdNotifier({}, dependencies).ready('up');
    expect(sent).toEqual([]);
  });

  it('reports a datagram that could not be sent and goes on', async () => {
    const { errors, dependencies } = recorder();
    const sendDatagram = () => Promise.reject(new Error('no such socket'));
    const notifier = new SystemdNotifier(
      { NOTIFY_SOCKET: '/x' },
      { ...dependencies, sendDatagram },
    );
    await notifier.ready('up');
    expect(errors.map(String)).toEqual(['Error: no such socket']);
  });

  it.each(['a file', 'an abstract name'])(
    'reaches a socket at %s without another program',
    async (kind) => {
      const directory = await mkdtemp(join(tmpdir(), 'raftwall-notify-'));
      const socket = await NotifySocket.open(`${kind === 'a file' ? '' : '@'}${directory}/notify`);
      vi.stubEnv('PATH', directory);
      try {
        await sendDatagram(socket.path, Buffer.from('READY=1\nSTATUS=up'));
        await expect.poll(() => socket.messages).toEqual(['READY=1;STATUS=up']);
        await expect(
          sendDatagram(`${socket.path}-missing`, Buffer.from('READY=1')),
        ).rejects.toThrow(/connect .*-missing: (ENOENT|ECONNREFUSED)/);
      } finally {
        await socket.close();
        await rm(directory, { recursive: true });
      }
    },
  );
});
