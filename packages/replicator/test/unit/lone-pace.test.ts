import { expect, it, onTestFinished, vi } from 'vitest';
import { Reports } from '../../src/replication/data-thread/reports.ts';
import { flowOf } from '../support/flows.ts';
import { pair } from '../support/linked-loops.ts';

const alone = { peers: [], hasQuorum: false };

it.each([
  ['without a peer and a quorum', alone, 'all'],
  ['with a peer', { hasQuorum: false }, 'none'],
  ['with the quorum of a witness', { peers: [] }, 'none'],
  ['with rare commits', { commitsRarely: true }, 'routine'],
])('%s, events are gathered for longer: %j, %s', async (_, change, events) => {
  const { fw1 } = await pair();
  fw1.kernel.relax = vi.fn();
  fw1.loop.onMessage({ kind: 'settings', settings: { ...fw1.settings, ...change } });
  expect(fw1.kernel.relax).toHaveBeenLastCalledWith(events);
  fw1.loop.onMessage({ kind: 'settings', settings: fw1.settings });
  expect(fw1.kernel.relax).toHaveBeenLastCalledWith('none');
});

it('a lone firewall sweeps its records rarely, and at once when a peer is back', async () => {
  const { clock, fw1 } = await pair();
  fw1.loop.onMessage({ kind: 'settings', settings: { ...fw1.settings, ...alone } });
  fw1.kernel.born(flowOf());
  await clock.advance(10);
  const sweep = vi.spyOn(Reports.prototype, 'sweep');
  onTestFinished(() => sweep.mockRestore());
  await clock.advance(5_000);
  expect(sweep).toHaveBeenCalledTimes(2);
  fw1.loop.onMessage({ kind: 'settings', settings: fw1.settings });
  await clock.advance(1);
  expect(sweep).toHaveBeenCalledTimes(3);
});

it.each(['sync', 'delayed'])('no event waits if a flow can have the mode %s', async (mode) => {
  const { fw1 } = await pair(mode);
  fw1.kernel.relax = vi.fn();
  fw1.loop.onMessage({ kind: 'settings', settings: { ...fw1.settings, commitsRarely: true } });
  expect(fw1.kernel.relax).toHaveBeenLastCalledWith('none');
});
