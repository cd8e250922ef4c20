import { expect, it } from 'vitest';
import { ReplicatorCounters } from '../../src/base/metrics.ts';
import { TrackFileWriter } from '../../src/wiring/group/track-file-writer.ts';

it('a write of the track file that fails is counted, and repeated until it succeeds', () => {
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
  const counters = new ReplicatorCounters();
  const writer = new TrackFileWriter(sink, { counters });
  writer.set(0);
  writer.set(1);
  for (let tick = 0; tick < 600; tick += 1) writer.renew();
  expect(counters.retries['trackFile']).toBe(602);
  isFull = false;
  writer.renew();
  expect(sink.value).toBe(1);
});
