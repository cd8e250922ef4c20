import { describe, expect, it } from 'vitest';
import { parseAddress } from '../../src/base/address.ts';
import { factsOf } from '../../src/health/facts/cluster-facts.ts';
import { emptyMemory, judge } from '../../src/health/judge/judge.ts';
import { statusOf } from '../../src/health/path-checks/findings.ts';
import { FlowFindings } from '../../src/health/path-checks/flow-findings.ts';
import { problem } from '../../src/health/registry/problems.ts';
import { flowOf } from '../support/flows.ts';
import { watchedCluster } from '../support/watched-cluster.ts';

function finding(subject, name, network = null, state = 'fails') {
  return { state, subject, interface: name, network, message: `${name} ${state}`, worksOn: [] };
}

/** Gives a firewall results that leave its readiness alone, as with `pathChecks: report`. */
function report({ node }, findings, onPath = findings) {
  node.replicator.parts.firewall.groups[0].pathChecks = {
    check: () => undefined,
    stop: () => undefined,
    failures: findings.filter(({ state }) => state === 'fails'),
    statusOf: (id) => (id === node.id ? statusOf([], findings, new Map()) : undefined),
    masterFault: { current: () => null },
    flowFindings: () => ({ of: () => onPath }),
  };
}

async function outcomeOf(clock, request) {
  const outcome = request.catch((error) => error);
  await clock.advance(3_000);
  return await outcome;
}

describe('the findings on the path of a flow', () => {
  const counterparts = [
    { planned: { name: 'eth0', networks: ['10.0.0.0/24'], gateways: [] }, link: { name: 'lan' } },
    { planned: { name: 'dmz', networks: ['10.1.0.0/24'], gateways: [] } },
    { planned: { name: 'wan', networks: ['192.0.2.0/24'], gateways: ['192.0.2.1'] } },
  ];
  const route = ({ destination }) =>
    destination === '10.8.0.1' ? { network: '10.8.0.0/16', hops: [{ link: 'dmz' }] } : 'no-route';

  it.each([
    ['interface', 'lan', null, '10.1.0.1', 1],
    ['interface', 'wan', null, '10.1.0.1', 0],
    ['interface', 'wan', null, '198.51.100.1', 1],
    ['mtu', 'dmz', null, '10.8.0.1', 1],
    ['gateway', 'wan', null, '192.0.2.9', 0],
    ['gateway', 'wan', null, '198.51.100.1', 1],
    ['route', 'wan', '0.0.0.0/0', '198.51.100.1', 1],
    ['route', 'wan', '0.0.0.0/0', '10.8.0.1', 0],
    ['route', 'wan', '::/0', '198.51.100.1', 0],
  ])('%s on %s (%s), for a flow to %s: %i', (subject, name, network, server, count) => {
    const flow = {
      ...flowOf({ sport: 1 }),
      originalSource: parseAddress('10.0.0.5').bytes,
      replySource: parseAddress(server).bytes,
    };
    const findings = new FlowFindings([finding(subject, name, network)], counterparts, { route });
    expect(findings.of(flow)).toHaveLength(count);
  });
});

describe('explain on a witness', () => {
  const dead = [finding('interface', 'wan')];
  const empty = [finding('interface', 'dmz', null, 'untested')];
  const cause = expect.stringContaining('wan fails.');

  it.each([
    ['fails on the path', dead, dead, { survives: false, reason: 'path-failed', cause }],
    ['fails elsewhere', dead, [], { survives: false, reason: 'at-risk', cause }],
    ['is untested', empty, empty, { survives: true, untested: ['dmz untested.'] }],
    ['runs no checks', null, null, { survives: true, untested: ['fw2 reports no path checks.'] }],
  ])('names a ready standby that %s', async (_, findings, onPath, expected) => {
    const { clock, fw1, fw2, fw3 } = await watchedCluster('follow', ['fw3']);
    fw1.node.kernel.born(flowOf({ sport: 1 }));
    if (findings) report(fw2, findings, onPath);
    await clock.advance(3_000);
    const explanation = await outcomeOf(clock, fw3.admin.explain({ sport: 1 }));
    expect(explanation).toMatchObject({ flows: [expected] });
  });
});

it('the status names a MASTER that fails', async () => {
  const { clock, fw1, fw2 } = await watchedCluster();
  report(fw1, [finding('interface', 'wan')]);
  await clock.advance(2_000);
  expect(fw1.admin.status().members[0].paths.interfaces).toEqual([{ name: 'wan', state: 'fails' }]);
  expect(fw2.health.summary).toMatch(/may lose sessions\. fw1 cannot forward on all paths\.$/);
});

it('a refused transfer or drill has the reason of the standby', async () => {
  const { clock, fw1, fw2 } = await watchedCluster('follow', ['fw3']);
  await outcomeOf(clock, fw2.admin.drain());
  const refusal = {
    code: 'not-ready',
    message: expect.stringContaining('fw2 is not ready: drained'),
  };
  expect(await outcomeOf(clock, fw1.admin.transfer('fw2'))).toMatchObject(refusal);
  for (const target of ['fw2', null]) {
    expect(await outcomeOf(clock, fw1.admin.drill({ target, returns: true }))).toMatchObject(
      refusal,
    );
  }
});

it.each(['start', 'join', 'transfer', 'drain'])(
  'a %s explains pending checks, and no failure',
  async (kind) => {
    const { fw1 } = await watchedCluster();
    const facts = factsOf(fw1.admin.status(), { reports: new Map(), connections: [] });
    const problems = [
      problem('path-failed', 'fw2', ''),
      problem('member-not-ready', 'fw2', '', { reason: 'path-pending' }),
    ];
    const planned = { ...facts, problems, plans: [{ kind, member: 'fw2' }] };
    const { health } = judge(judge(emptyMemory, planned, 0).memory, planned, 1_000);
    expect(health.problems.map(({ inProgress }) => inProgress)).toEqual([undefined, true]);
  },
);
