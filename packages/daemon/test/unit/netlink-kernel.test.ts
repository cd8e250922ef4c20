import { FlowRecord } from '@raftwall/flow-table';
import { SysctlError } from '@raftwall/netlink';
import { ReplicatorCounters } from '@raftwall/replicator';
import { beforeEach, expect, it, vi } from 'vitest';
import { NetlinkKernel } from '../../src/testing/netlink-kernel.ts';

interface Told {
  onMalformed(): void;
}

/** What the kernel was made with; no socket is opened. */
const told: Record<string, Told> = {};
/** As the machine has them; a sandbox leaves them to be read. */
const settings = new Map<string, number>();
let isSandboxed = false;
/** What the kernel says to the look-ups of the next batches. */
let errnos: number[][] = [];

vi.mock('@raftwall/netlink', async (original) => {
  const remember = (name: string) =>
    class {
      readonly portId = 7;
      constructor(_options: object, dependencies: Told) {
        told[name] = dependencies;
      }
      relax(): void {}
      execute(): Int32Array {
        return Int32Array.from(errnos.shift()!);
      }
    };
  return {
    ...(await original<object>()),
    CommandSocket: remember('answers'),
    Dumper: remember('dumps'),
    EventListener: remember('events'),
    ConntrackSysctls: class {
      read(setting: string): number {
        return settings.get(setting) ?? 1;
      }
      write(setting: string, value: number): void {
        if (isSandboxed) throw new SysctlError('NETLINK_SYSCTL_DENIED', setting, 'EROFS');
        settings.set(setting, value);
      }
    },
  };
});
vi.mock('../../src/kernel/hook-probes.ts', () => ({ HookProbes: class {} }));

const warn = vi.fn();

beforeEach(() => {
  settings.clear();
  warn.mockClear();
});

function newKernel(tcpWindowTracking: 'liberal' | 'strict'): NetlinkKernel {
  const options = { eventBufferBytes: 1, protocols: [], ignorePrefixes: [], zones: [] };
  const dependencies = { onFailure: () => undefined, logger: { warn } };
  return new NetlinkKernel({ ...options, tcpWindowTracking }, dependencies);
}

async function listen(
  tcpWindowTracking: 'liberal' | 'strict',
  counters = new ReplicatorCounters(),
): Promise<void> {
  const kernel = newKernel(tcpWindowTracking);
  await kernel.listen({
    onEvents: () => undefined,
    onExpectation: () => undefined,
    onMalformed: (messages) => {
      counters.malformedMessages += messages;
    },
    onOverrun: () => undefined,
  });
}

it('counts messages that do not parse in dumps and in answers to look-ups too', async () => {
  const counters = new ReplicatorCounters();
  await listen('liberal', counters);
  told['dumps']!.onMalformed();
  told['answers']!.onMalformed();
  expect(counters.malformedMessages).toBe(2);
});

it('takes no look-up that failed for a flow that is gone, and asks for the others all the same', async () => {
  const flows = Array.from({ length: 150 }, () => new FlowRecord());
  const [enoent, einval, enobufs] = [2, 22, 105];
  errnos = [[0, enoent, einval], [0]];
  await newKernel('liberal').lookup(flows, 'original', () => undefined);
  errnos = [[0, enoent, enobufs], [0]];
  const failed = newKernel('liberal').lookup(flows, 'original', () => undefined);
  await expect(failed).rejects.toThrow('look up flows: ENOBUFS');
  expect(errnos).toEqual([]);
});

it.each([
  ['is set where it may be', 'liberal', 0, false, 1],
  ['is left to the host checks where a sandbox forbids it', 'liberal', 0, true, 0],
  ['is no matter where the machine has it', 'liberal', 1, true, 1],
  ['is left alone where windows shall be checked', 'strict', 0, true, 0],
] as const)('K10 nf_conntrack_tcp_be_liberal %s', async (_, tracking, before, sandbox, after) => {
  const setting = 'nf_conntrack_tcp_be_liberal';
  settings.set(setting, before);
  isSandboxed = sandbox;
  await listen(tracking);
  expect(settings.get(setting)).toBe(after);
  expect(warn).not.toHaveBeenCalled();
});
