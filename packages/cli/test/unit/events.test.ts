import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { AdminApi, NodeRegistry } from '@raftwall/admin-api';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { FakeNode } from '../../../admin-api/test/fixtures/fake-node.ts';
import { eventLine } from '../../src/output/event-line.ts';
import { runMain } from '../support/run-main.ts';

const directory = mkdtempSync(join(tmpdir(), 'raftwall-events-'));
const socket = join(directory, 'raftwall.sock');
const odd = '<b>\u001b[2J\r\n\u009b\u202e';
const shown = '<b>\\u001b[2J\\u000d\\u000a\\u009b\\u202e';
const firstMs = Date.parse('2026-01-02T03:12');
const stored = Array.from({ length: 1_200 }, (_, at) => {
  const atMs = firstMs + 1_000 * Math.floor(at / 7);
  const texts = {
    node: 'fw1',
    kind: 'rules',
    severity: 'info',
    message: `${at} ${odd}`,
    sample: [odd],
  };
  return { time: new Date(atMs).toISOString(), atMs, ...texts, details: {} };
});
const timeline = async ({ sinceMs, untilMs, limit }) => {
  const events = stored.filter(({ atMs }) => sinceMs <= atMs && atMs <= untilMs);
  return {
    events: events.slice(-limit),
    truncated: events.length > limit,
    members: [],
    warnings: [odd],
  };
};
const api = new AdminApi(
  { socket, listen: null, tls: null, tokensFile: null, dashboardFiles: {} },
  {
    node: new FakeNode(),
    registry: new NodeRegistry().registry,
    config: {},
    logger: null,
    timeline,
  },
);

beforeAll(() => api.start());
afterAll(() => api.stop().then(() => rmSync(directory, { recursive: true })));

it('prints local times, and control characters as text', async () => {
  const { code, out, err } = await runMain(socket, ['events', '--until', '2026-01-02 03:12:00']);
  expect(out.split('\n').slice(0, 3)).toEqual([
    expect.stringMatching(/^2026-01-02 \(UTC/),
    `03:12:00  fw1  rules  0 ${shown}`,
    `                        ${shown}`,
  ]);
  expect([code, err]).toEqual([0, `warning: ${shown}\n`]);
});

it('so does watch', () => {
  const event = { atMs: 0, kind: 'reconcile', message: odd, details: { reason: odd } };
  expect(eventLine(event, (_, text) => text)).toContain(`${shown}  reason=${shown}`);
});

it('--json has every event of all pages once, and unchanged', async () => {
  const lines = (await runMain(socket, ['events', '--json'])).out.trimEnd().split('\n');
  expect(lines.map((it) => JSON.parse(it))).toEqual(stored);
  expect(lines.join('')).toMatch(/^[ -~]*$/);
});

it('reports that older events are left out', async () => {
  expect((await runMain(socket, ['events'])).err).toMatch(/newest 50 events/);
});

it.each(['events', 'failovers'])('%s refuses a wrong time', async (command) => {
  expect((await runMain(socket, [command, '--since', 'soon'])).code).toBe(2);
});

it('failovers --since leaves the older ones out', async () => {
  const since = async (time: string) => (await runMain(socket, ['failovers', '--since', time])).out;
  expect(await since('2026-01-02 03:04')).toContain('fw2 became unreachable');
  expect(await since('2026-01-02 03:05')).toBe('There was no failover in this period.\n');
});
