import { mkdtempSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TrackFile } from '@raftwall/keepalived';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { TrackFileReadiness } from '../../src/vrrp/track-file-readiness.ts';

const times = { signOfLifeMs: 500, deadlineMs: 15_000 };
const old = new Date('2020-01-01');

describe('V3 liveness: while a daemon opens its storage', () => {
  let directory: string;
  let path: string;
  let file: TrackFile;

  beforeEach(() => {
    vi.useFakeTimers();
    directory = mkdtempSync(join(tmpdir(), 'raftwall-readiness-'));
    path = join(directory, 'ready');
    file = new TrackFile({ path });
    writeFileSync(path, '1\n');
    utimesSync(path, old, old);
  });
  afterEach(() => {
    vi.useRealTimers();
    rmSync(directory, { recursive: true });
  });

  const start = (keepsValue: boolean, mayAge = false): TrackFileReadiness =>
    new TrackFileReadiness({ ...times, keepsValue }, { file, mayAge: () => mayAge });
  /** Whether the file's age was renewed since the last look. */
  const isRenewed = (): boolean => {
    const { mtimeMs } = statSync(path);
    utimesSync(path, old, old);
    return mtimeMs !== old.getTime();
  };

  it('the node that carries the traffic keeps what VRRP knows of it, and says at once that it lives', () => {
    const readiness = start(true);
    expect([file.value(), isRenewed()]).toEqual([1, true]);
    vi.advanceTimersByTime(times.signOfLifeMs);
    expect([file.value(), isRenewed()]).toEqual([1, true]);
    readiness.stopStarting();
  });

  it('a standby has the lowest rank, unless an old file could cause FAULT', () => {
    start(false, true).stopStarting();
    expect(file.ageMs()).toBeGreaterThan(3_000);
    start(false, false).stopStarting();
    expect(Math.abs(file.ageMs())).toBeLessThan(1);
  });

  it('keeps the error of a write until the next one succeeds', () => {
    const readiness = start(false);
    rmSync(directory, { recursive: true });
    writeFileSync(directory, 'a file in place of the directory');
    expect(() => readiness.set(1)).toThrow();
    expect(readiness.error?.message).toContain(`${path}: cannot write 1`);
    rmSync(directory);
    readiness.set(1);
    expect(readiness.error).toBeNull();
  });

  it('any other says 0 at once', () => {
    const readiness = start(false);
    expect([file.value(), isRenewed()]).toEqual([0, true]);
    readiness.stopStarting();
  });

  it('a start that does not end is no sign of life', () => {
    start(true);
    vi.advanceTimersByTime(times.deadlineMs);
    isRenewed();
    vi.advanceTimersByTime(times.deadlineMs);
    expect(isRenewed()).toBe(false);
  });

  it('from the first word of the replicator on it alone renews the file', async () => {
    const readiness = start(true);
    readiness.set(1);
    isRenewed();
    vi.advanceTimersByTime(times.deadlineMs);
    expect(isRenewed()).toBe(false);
    readiness.renew();
    vi.useRealTimers();
    await expect.poll(() => statSync(path).mtimeMs).not.toBe(old.getTime());
  });
});
