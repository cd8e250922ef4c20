import { describe, expect, it, vi } from 'vitest';
import { decodePeerMessage } from '../../../replicator/src/cluster/calls/messages.ts';
import { drillCounters } from '../../../replicator/src/moves/judge/counter-service.ts';
import { committedFlows } from '../../../replicator/src/operator/flows/newest-flows.ts';
import { orderResult, orderStep } from '../../../replicator/src/operator/orders/order-relay.ts';
import { emptyProfile } from '../../src/health/compare/profile.ts';
import { listingDocument, memberProfile } from '../../src/health/compare/topics.ts';
import { reportFile } from '../../src/operator/bug-report.ts';
import { trialCost } from '../../src/operator/trial.ts';
import { setClock } from '../../src/sets/cluster-clock.ts';
import { diskSummary, tablePage } from '../../src/sets/peer-disks.ts';
import { timelineClock } from '../../src/timeline/clock-offset.ts';
import { timelinePage } from '../../src/timeline/cluster-timeline.ts';
import { linkedCalls } from '../support/linked-calls.ts';

const profile = { profile: emptyProfile, digest: 'a', wallClockMs: 5 };

/** A request and an answer of each topic, with the texts that release 0.6.0 sends and expects. */
const released = [
  ['committed-flows', committedFlows, undefined, '0', 0],
  ['order-result 7 fw1', orderResult, ['7', 'fw1'], '{"kind":"silent"}', { kind: 'silent' }],
  [
    'order-step 7',
    orderStep,
    '7',
    '{"order":{"query":{}},"index":3}',
    { order: { query: {} }, index: 3 },
  ],
  ['profile', memberProfile, undefined, JSON.stringify(profile), profile],
  ['0123456789abcdef', listingDocument, '0123456789abcdef', 'a b\nc', 'a b\nc'],
  ['bugreport host.json', reportFile, 'host.json', '{}\n', '{}\n'],
  ['drill {"drill":"a b","verb":"end"}', drillCounters, { drill: 'a b', verb: 'end' }, '{}', {}],
  ['trial', trialCost, undefined, '{"id":"fw2"}', { id: 'fw2' }],
  ['set-clock', setClock, undefined, '9000.5', 9_000.5],
  ['set-clock', setClock, undefined, 'unset', 'unset'],
  ['set-disk', diskSummary, undefined, '{"index":3}', { index: 3 }],
  ['set-table 3 0', tablePage, [3, 0], '[]\n', '[]\n'],
  ['timeline-clock', timelineClock, undefined, '1700000000000', 1_700_000_000_000],
  [
    'timeline -100 900 50',
    timelinePage,
    [-100, 900, 50],
    '{"events":[],"cutAtMs":null,"warnings":[]}',
    { events: [], cutAtMs: null, warnings: [] },
  ],
];

describe('calls keep the protocol of release 0.6.0', () => {
  it.each(released)('%s', async (requestText, topic, request, answerText, answer) => {
    const sent: Uint8Array[] = [];
    const [fw1, fw2] = linkedCalls(['fw1', 'fw2'], { sent });
    for (const [, other] of released) fw2.serve(other, () => undefined);
    const handler = vi.fn(() => answer);
    fw2.serve(topic, handler);
    expect(await fw1.ask('fw2', topic, request)).toEqual(answer);
    expect(handler.mock.calls).toEqual([[request]]);
    const texts = sent.map((it) => Buffer.from(decodePeerMessage(it).operations).toString());
    expect(texts).toEqual([requestText, answerText]);
  });

  it('in the bytes around the text', async () => {
    const sent: Uint8Array[] = [];
    const [fw1, fw2] = linkedCalls(['fw1', 'fw2'], { sent, newId: () => '7' });
    expect(await fw2.ask('fw1', setClock, undefined)).toBeNull();
    fw1.serve(setClock, () => 'unset');
    await fw2.ask('fw1', setClock, undefined);
    const request = '01990114a3667732a137a00000c4097365742d636c6f636b00';
    expect(sent.map((it) => Buffer.from(it).toString('hex'))).toEqual([
      request,
      '01990115a3667731a137a00000c40000',
      request,
      '01990115a3667731a137a00000c405756e73657400',
    ]);
  });
});

it.each(['fw1', 'fw2'])('a handler that fails gives %s no answer, and is logged', async (id) => {
  const logger = { warn: vi.fn() };
  const [fw1, fw2] = linkedCalls(['fw1', 'fw2'], { logger });
  fw2.serve(trialCost, () => Promise.reject(new Error('unreadable')));
  expect(await { fw1, fw2 }[id].ask('fw2', trialCost, undefined)).toBeNull();
  expect(logger.warn.mock.calls).toEqual([
    [{ topic: 'trial', error: 'Error: unreadable' }, expect.any(String)],
  ]);
});
