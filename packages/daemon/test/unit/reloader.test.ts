import { describe, expect, it } from 'vitest';
import { parseConfig } from '../../src/config/config-file.ts';
import type { DaemonConfig } from '../../src/config/options.ts';
import { planReload } from '../../src/config/reload-plan.ts';
import { Reloader } from '../../src/settings/reloader.ts';

const BASE = `cluster: { name: c, members: [{ id: a, address: "10.0.0.1:7650" }] }
node: { id: a }
peers: { insecure: true }
`;
const configOf = (more: string): DaemonConfig => parseConfig(BASE + more).config;
const api = (keys: string): string => `api: { listen: "127.0.0.1:7680", ${keys} }`;

describe('the plan of a reload', () => {
  it.each([
    ['', '# only a comment', [], []],
    ['', 'log: { level: debug }', ['log.level'], []],
    [
      '',
      'capture: { admit: all, filter: { protocols: [tcp], zones: [1], marks: [7] } }',
      ['capture.filter.zones', 'capture.filter.protocols', 'capture.filter.marks'],
      ['capture.admit'],
    ],
    [api('tokensFile: /a'), api('tokensFile: /b'), ['api.tokensFile'], []],
    [api('tokensFile: /a'), api(''), [], ['api.tokensFile']],
    [api(''), api('tokensFile: /b'), [], ['api.tokensFile']],
  ])('from %j to %j', (running, wanted, applied, needRestart) => {
    const plan = planReload(configOf(running), configOf(wanted));
    expect(plan).toMatchObject({ applied, needRestart });
  });
});

function reloaderOf(file: { text: string }) {
  const lines: string[] = [];
  const applied: DaemonConfig[] = [];
  const write = (...parts: unknown[]): void => void lines.push(String(parts.at(-1)));
  const logger = { level: 'info', info: write, warn: write, error: write };
  const reloader = new Reloader(parseConfig(BASE), {
    logger,
    load: async () => parseConfig(BASE + file.text),
    apply: async (config) => void applied.push(config),
  });
  return { reloader, lines, applied, logger };
}

describe('a reload', () => {
  it('applies a key once, and names a key that needs a restart every time', async () => {
    const text = 'log: { level: debug }\ncapture: { admit: assured }';
    const { reloader, lines, applied, logger } = reloaderOf({ text });
    void reloader.reload();
    await reloader.reload();
    expect(logger.level).toBe('debug');
    expect(applied[1]).toMatchObject({ log: { level: 'debug' }, capture: { admit: 'replied' } });
    expect(lines).toEqual([
      'Configuration reloaded. Applied: log.level.',
      'Restart raftwalld to apply: capture.admit.',
      'Configuration reloaded. No running setting has changed.',
      'Restart raftwalld to apply: capture.admit.',
    ]);
  });

  it('changes nothing when the file has an error, and works again afterwards', async () => {
    const file = { text: 'log: { level: debug }\ncapture: { admit: never }' };
    const { reloader, lines, applied, logger } = reloaderOf(file);
    await reloader.reload();
    expect({ applied, level: logger.level }).toEqual({ applied: [], level: 'info' });
    expect(lines).toEqual([expect.stringMatching(/^Reload failed.* capture\.admit: .*\(line 5,/)]);
    file.text = '';
    await reloader.reload();
    expect(applied).toHaveLength(1);
  });

  it('does nothing during the shutdown', async () => {
    const { reloader, applied } = reloaderOf({ text: '' });
    reloader.stop();
    await reloader.reload();
    expect(applied).toEqual([]);
  });
});
