import { TrackFileError } from '@raftwall/keepalived';
import { expect, it } from 'vitest';
import { HostHealth, type HostHealthDependencies } from '../../src/health/host/host-health.ts';
import { keepalivedProblems } from '../../src/health/keepalived/keepalived-health.ts';

const dayMs = 86_400_000;

function codesOf(changes: Partial<HostHealthDependencies>): string[] {
  const well = {
    keepalivedProblems: () => [],
    syncRulesError: () => null,
    certificates: () => [],
    configDrift: () => null,
  };
  const health = new HostHealth({ node: 'fw1' }, { ...well, ...changes });
  health.poll();
  return health.problems.map(({ code }) => code);
}

const certificate = (days: number) => () => [
  { key: 'peers.tls.cert', file: '/c', term: { fromMs: 0, toMs: Date.now() + days * dayMs } },
];

it('reports missing sync rules, certificates and a changed configuration', () => {
  expect(codesOf({ certificates: certificate(31) })).toEqual([]);
  expect(codesOf({ certificates: certificate(29) })).toEqual(['certificate-expiring']);
  expect(codesOf({ certificates: certificate(-1) })).toEqual(['certificate-expired']);
  expect(codesOf({ syncRulesError: () => 'EPERM' })).toEqual(['sync-rules-missing']);
  expect(codesOf({ configDrift: () => '/f differs' })).toEqual(['config-changed']);
});

const full = new TrackFileError('/ready', 'cannot write 1', { code: 'ENOSPC' });

it.each([
  [{}, []],
  [{ isRunning: false, hasWriter: false }, ['keepalived is not running on fw1.']],
  [{ isRunning: null, hasWriter: false }, []],
  [{ isHung: true }, ['keepalived hangs on fw1: it does not read VRRP adverts.']],
  [{ hasWriter: false }, ['keepalived on fw1 has not opened the FIFO /fifo.']],
  [{ conf: '/conf' }, ['On fw1, /conf does not track /ready.']],
  [{ unreadable: '/conf cannot be read' }, ['On fw1, /conf cannot be read.']],
  [{ rule: { fileWeight: 0 } }, [expect.stringContaining('does not raise')]],
  [{ rule: { scriptWeight: null } }, [expect.stringContaining('has no script')]],
  [{ rule: { scriptWeight: 0 } }, [expect.stringContaining('its script has 0')]],
  [
    { rule: { hasWeightedChecks: true } },
    [expect.stringContaining('lacks vrrp_notify_priority_changes')],
  ],
  [{ rule: { hasWeightedChecks: true, notifiesPriority: true } }, []],
  [{ error: full }, ['On fw1, track file /ready: cannot write 1 (ENOSPC).']],
])('keepalived with %j', (changes, messages) => {
  const { isRunning, isHung, hasWriter, conf, error, unreadable, rule } = {
    isRunning: true,
    isHung: false,
    hasWriter: true,
    conf: null,
    error: null,
    ...changes,
  };
  const problems = keepalivedProblems(
    { node: 'fw1', fifo: '/fifo', usesWeights: true },
    {
      watch: {
        isRunning,
        error: unreadable,
        ruleOf: () => ({ fileWeight: 20, scriptWeight: 20, ...rule }),
      },
      process: { isHung: () => isHung, configWithout: () => conf },
      fifo: { hasWriter: () => hasWriter },
      groups: [{ trackFile: '/ready', effects: { idleScript: null }, writeError: () => error }],
    },
  );
  expect(problems.map(({ message }) => message)).toEqual(messages);
});
