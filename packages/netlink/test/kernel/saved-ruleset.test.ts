import { execFileSync } from 'node:child_process';
import { setTimeout as delay } from 'node:timers/promises';
import { QueueRules, type QueueSelector } from '@raftwall/netlink';
import { serviceProtocols } from '@raftwall/netlink/constants';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { TestRouter } from '../support/namespace.ts';

let net: TestRouter;
let rules: QueueRules;

const everyForm: readonly QueueSelector[] = [
  ...serviceProtocols.flatMap((protocol) => [
    { protocol, ports: { first: 7, last: 7 }, isQueued: false },
    { protocol, ports: { first: 8, last: 9 }, isQueued: true },
  ]),
  ...Array.from({ length: 145 }, (_, protocol) => ({ protocol, ports: null, isQueued: true })),
  { protocol: null, ports: null, isQueued: true },
];

beforeAll(async () => {
  net = new TestRouter();
  await net.server.serve('udp-serve', 'udp4', '5000');
});
afterEach(() => rules.close());
afterAll(() => net.dispose());

/** Installs the table, and fills its sets. @returns whether the kernel has nft_queue */
async function install(selectors: readonly QueueSelector[]): Promise<boolean> {
  const namespace = net.router.path;
  rules = new QueueRules({ namespace, queueNumber: 7650, selectors, holdsArrivals: true });
  const hasStatement = await rules.install();
  await converse();
  rules.renew();
  const unanswered = 'echo >/dev/udp/10.2.0.2/9; echo >/dev/udp/fd02::2/9';
  execFileSync('ip', ['netns', 'exec', net.client.name, 'bash', '-c', unanswered]);
  return hasStatement;
}

async function converse(): Promise<void> {
  expect(await net.client.ask('udp-ask', 'udp4', '0', '10.2.0.2', '5000', '3')).toHaveLength(3);
}

it('H8 a saved ruleset loads, and holds nothing without heartbeats', async () => {
  await install(everyForm);
  const saved = net.router.run('nft list ruleset');
  expect(saved).toMatch(/10\.1\.0\.2 \. 10\.2\.0\.2 \. \d+ \. 5000/);
  net.router.nft(`flush ruleset\n${saved}`);
  await delay(QueueRules.leaseMs + 20);
  expect(net.router.run('nft list set inet raftwall alive')).not.toContain('elements');
  await converse();
  expect(net.router.run('iptables-save') + net.router.run('ip6tables-save')).toBe('');
});

it('H8 no element has its own timeout, which an update could exceed', async () => {
  await install([]);
  const [sets, ...chains] = net.router.run('nft list ruleset').split('\tchain ');
  expect(chains.join('')).not.toContain('timeout');
  // Linux 6.1 repeats the set's timeout in each element.
  for (const set of sets!.split('\tset ').slice(1)) {
    expect(new Set(set.match(/timeout \w+/g)).size, set).toBe(1);
  }
});

it('H8 a saved copy is not taken for the installed table', async () => {
  await install(everyForm);
  for (const before of ['flush ruleset', 'flush table inet raftwall', '']) {
    expect(rules.renew()).toBe(true);
    net.router.nft(`${before}\n${net.router.run('nft --stateless list ruleset')}`);
    expect(rules.renew(), before).toBe(false);
    // The table keeps its handle, so its hooks and the held packets stay.
    const handle = (): string =>
      net.router.run('nft --handle list ruleset').match(/handle \d+/)![0];
    const loaded = handle();
    expect(await rules.repair()).toBe(true);
    expect(handle(), before).toBe(loaded);
  }
});

it('H8 a ruleset that is saved as JSON loads', async ({ skip }) => {
  // Debian 12's nft writes the type of a set of conntrack ids in a form that it cannot read.
  const hasTypeof = !net.router.run('nft --version').includes('v1.0.');
  if (!(await install(hasTypeof ? everyForm : []))) skip('JSON needs a kernel with nft_queue');
  const input = net.router.run('nft --json list ruleset');
  net.router.nft('flush ruleset');
  execFileSync('ip', ['netns', 'exec', net.router.name, 'sh', '-c', 'cat | nft --json -f -'], {
    input,
  });
  await converse();
  expect(rules.renew()).toBe(false);
});
