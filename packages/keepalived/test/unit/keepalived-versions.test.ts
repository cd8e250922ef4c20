import { EventEmitter } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { TrackFile, VrrpFollower, type VrrpLine, type VrrpName } from '../../src/index.ts';
import { parseVrrpLine } from '../../src/vrrp-line.ts';

const VIP = '192.168.0.100';
const SETTLE_MS = 500;

/** What keepalived writes and does to the addresses, and what the follower makes of it. */
class Replay {
  readonly follower: VrrpFollower;
  /** `STATE mastering`, since the last look. */
  #changes: string[] = [];
  readonly #lines = new EventEmitter<{ line: [VrrpLine] }>();
  #addresses: string[] = [];
  #notify = (): void => undefined;

  constructor(instance: VrrpName, hasAddresses = true) {
    const addresses = {
      current: () => this.#addresses,
      onChange: (callback: () => void) => {
        this.#notify = callback;
        return () => undefined;
      },
    };
    this.follower = new VrrpFollower(
      { instance, virtualAddresses: [VIP], settleMs: SETTLE_MS },
      { lines: this.#lines, addresses: hasAddresses ? addresses : null },
    );
    this.follower.on('change', ({ state, mastering }) =>
      this.#changes.push(`${state} ${mastering}`),
    );
    this.follower.start();
  }

  /** Lines of the FIFO; one that is not understood is skipped, as {@link VrrpFifo} does. */
  say(...texts: string[]): void {
    for (const text of texts) {
      const line = parseVrrpLine(text);
      if (line !== null) this.#lines.emit('line', line);
    }
  }

  setAddresses(...addresses: string[]): void {
    this.#addresses = addresses;
    this.#notify();
  }

  becomeMaster(): void {
    this.setAddresses(VIP);
    this.say('INSTANCE "A" MASTER 120', 'INSTANCE "B" MASTER 120', 'GROUP "G1" MASTER 0');
    expect(this.follower.state).toBe('MASTER');
    this.changes();
  }

  /** @returns what has changed since the last call, when everything has settled */
  changes(): string[] {
    vi.advanceTimersByTime(2 * SETTLE_MS);
    return this.#changes.splice(0);
  }
}

const group = { group: 'G1' };
const instance = { instance: 'A' };
let replay: Replay;

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(() => {
  replay?.follower.stop();
  vi.useRealTimers();
});

describe('A5 a reload with fifo_write_vrrp_states_on_reload', () => {
  it.each([group, instance])('repeats the states of %j: nothing changes', (name) => {
    replay = new Replay(name);
    replay.becomeMaster();
    const states = ['INSTANCE "A" MASTER 120', 'INSTANCE "B" MASTER 120', 'GROUP "G1" MASTER 0'];
    replay.say(...states, ...states);
    expect(replay.changes()).toEqual([]);
    replay.setAddresses();
    const backup = ['INSTANCE "A" BACKUP 120', 'INSTANCE "B" BACKUP 120', 'GROUP "G1" BACKUP 0'];
    replay.say(...backup);
    expect(replay.changes()).toEqual(['BACKUP false']);
    replay.say(...backup);
    expect(replay.changes()).toEqual([]);
  });

  it.each([group, instance])(
    'tells a wrong state of %j: the address is here, and MASTER stays without a break',
    (name) => {
      replay = new Replay(name);
      replay.becomeMaster();
      replay.say('INSTANCE "A" BACKUP 120', 'GROUP "G1" BACKUP 0');
      expect(replay.changes()).toEqual([]);
      replay.setAddresses();
      expect(replay.changes()).toEqual(['BACKUP false']);
    },
  );

  it('tells a wrong MASTER: without an address it is believed no longer than the settling time', () => {
    replay = new Replay(group);
    replay.say('GROUP "G1" BACKUP 0', 'GROUP "G1" MASTER 0');
    expect(replay.follower.state).toBe('MASTER');
    vi.advanceTimersByTime(SETTLE_MS);
    expect([replay.follower.state, replay.follower.mastering]).toEqual(['BACKUP', false]);
  });
});

describe('A5 changed priorities (vrrp_notify_priority_changes)', () => {
  it('BACKUP_PRIORITY of a MASTER that reloads is no state (keepalived#2631), also where no address tells', () => {
    replay = new Replay(instance, false);
    replay.say('INSTANCE "A" MASTER 120', 'INSTANCE "A" BACKUP_PRIORITY 120');
    expect(replay.changes()).toEqual(['MASTER true']);
  });

  it('BACKUP_PRIORITY of an instance in FAULT does not end the fault', () => {
    replay = new Replay(instance);
    replay.say('INSTANCE "A" FAULT 120', 'INSTANCE "A" BACKUP_PRIORITY 100');
    expect(replay.changes().at(-1)).toBe('FAULT false');
  });
});

describe('A5 lines of others', () => {
  it('unknown groups, instances and states change nothing', () => {
    replay = new Replay({ ...group, instances: ['A', 'B'] });
    replay.becomeMaster();
    replay.say('GROUP "G2" FAULT 0', 'INSTANCE "VI_new" BACKUP 1', 'INSTANCE "G1" STOP 1');
    replay.say('GROUP "G1" {UNKNOWN} 0', 'GROUP "G1" RELOADING 0');
    replay.setAddresses();
    replay.say('GROUP "G1" BACKUP 0');
    expect(replay.changes()).toEqual(['BACKUP false']);
    replay.say('GROUP "G2" MASTER 0', 'INSTANCE "VI_new" MASTER 1', 'INSTANCE "G1" MASTER 1');
    expect(replay.changes()).toEqual([]);
  });

  it('an instance that speaks all the time does not keep the addresses from deciding about the group', () => {
    replay = new Replay(group);
    replay.say('GROUP "G1" BACKUP 0');
    // The line of the group is lost.
    replay.setAddresses(VIP);
    for (let i = 0; i < 4; i += 1) {
      replay.say('INSTANCE "A" MASTER_RX_LOWER_PRI 100');
      vi.advanceTimersByTime(SETTLE_MS / 2);
    }
    expect(replay.follower.state).toBe('MASTER');
  });

  it('what the addresses have decided about the group outlives the line of an instance', () => {
    replay = new Replay(group);
    replay.becomeMaster();
    // The line of the group is lost.
    replay.setAddresses();
    expect(replay.changes()).toEqual(['BACKUP false']);
    replay.say('INSTANCE "A" BACKUP 100');
    expect(replay.changes()).toEqual([]);
  });
});

describe('A5 STOP', () => {
  it('before the addresses go: MASTER until then, and STOP at once when they are gone', () => {
    replay = new Replay(group);
    replay.becomeMaster();
    replay.say('INSTANCE "A" STOP 120', 'INSTANCE "B" STOP 120', 'GROUP "G1" STOP 0');
    expect(replay.follower.state).toBe('MASTER');
    replay.setAddresses();
    expect(replay.follower.state).toBe('STOP');
    expect(replay.changes()).toEqual(['STOP false']);
  });
});

describe('V3 a track file that keepalived has overwritten by init_file', () => {
  let directory: string;
  let path: string;
  let file: TrackFile;
  const old = new Date('2020-01-01');

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'raftwall-init-'));
    path = join(directory, 'ready');
    file = new TrackFile({ path });
  });
  afterEach(() => rmSync(directory, { recursive: true }));

  // keepalived 2.2.7 reads them as 0, 5 and 1.
  it.each([
    [1, '0\n'],
    [0, '5\n'],
    [0, '1x\n'],
  ] as const)('says %j again at the next sign of life, and not %j', (value, overwritten) => {
    file.set(value);
    writeFileSync(path, overwritten);
    utimesSync(path, old, old);
    file.renew();
    expect(readFileSync(path, 'utf8')).toBe(`${value}\n`);
    expect(statSync(path).mtimeMs).toBeGreaterThan(old.getTime());
  });
});
