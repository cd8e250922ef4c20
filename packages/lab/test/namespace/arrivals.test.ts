import { expect, it, onTestFinished } from 'vitest';
import { Arrivals, NamespaceSet, plan, Topology } from '../../src/index.ts';

it.each([
  ['ACCEPT', []],
  ['DROP', ['silent']],
  ['REJECT --reject-with tcp-reset', ['ECONNRESET']],
])('arrivals count dead and unopened connections after a rule %s', async (verdict, failures) => {
  const namespaces = new NamespaceSet();
  onTestFinished(() => namespaces.remove());
  const { hostB } = await Topology.create(namespaces);
  const arrivals = await Arrivals.start({ a: hostB, b: hostB });
  const rule = `-w -A INPUT -p tcp --dport ${plan.arrivalsPort} -j ${verdict}`;
  await hostB.exec('iptables', rule.split(' '));
  const { established, dead, neverOpened } = await arrivals.settle(1000);
  expect(established).toBeGreaterThan(0);
  expect([...new Set(dead.map(({ failure }) => failure))]).toEqual(failures);
  expect(dead).toHaveLength(verdict === 'ACCEPT' ? 0 : established);
  expect(neverOpened === 0).toBe(verdict === 'ACCEPT');
});
