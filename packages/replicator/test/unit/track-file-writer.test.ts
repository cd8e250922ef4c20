import { expect, it } from 'vitest';
import { TrackFileWriter } from '../../src/cluster/track-file-writer.ts';
import { ReplicatorCounters } from '../../src/metrics.ts';

it('a track file that cannot be written is logged once, and again when it can be', () => {
  const logged: string[] = [];
  const note = (_: object, message: string) => void logged.push(message);
  let isFull = true;
  // A full disk takes no new file, and lets the old one be renewed.
  const sink = {
    value: 0 as 0 | 1 | 2,
    set(value: 0 | 1 | 2) {
      if (isFull) throw new Error('ENOSPC');
      sink.value = value;
    },
    renew() {},
  };
  const logger = { info: note, warn: note, error: note };
  const writer = new TrackFileWriter(sink, { logger, counters: new ReplicatorCounters() });
  writer.set(0);
  writer.set(1);
  for (let tick = 0; tick < 600; tick += 1) writer.renew();
  expect(logged).toEqual(['the track file cannot be set to 0']);
  isFull = false;
  writer.renew();
  expect(logged.slice(1)).toEqual(['the track file can be written again']);
  expect(sink.value).toBe(1);
});
