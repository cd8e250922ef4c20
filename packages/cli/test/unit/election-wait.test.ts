import { mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { AdminApi, NodeRegistry } from '@raftwall/admin-api';
import { parseConfig } from '@raftwall/daemon/config';
import { describe, expect, it, onTestFinished } from 'vitest';
import { FakeNode, sampleStatus } from '../../../admin-api/test/fixtures/fake-node.ts';
import { statusAfterElection } from '../../src/election-wait.ts';
import { directoryWith } from '../support/keepalived-files.ts';
import { allReachable, examine } from '../support/patient.ts';
import { runMain } from '../support/run-main.ts';

const keepalivedConf =
  'vrrp_instance VI {\ninterface eth1\nvirtual_router_id 5\nvirtual_ipaddress {\n198.18.1.1/24\n}\n}\n';

/** A firewall after `init`. Its first two statuses fall into an election. */
async function firewallInElection(changes = {}) {
  const root = directoryWith({ 'etc/keepalived/keepalived.conf': keepalivedConf });
  const machine = ['--root', root, '--yes', '--no-start'];
  const init = ['init', '--name', 'edge', '--id', 'fw1', '--address', '127.0.0.1'];
  expect(await runMain('/nowhere', [...init, ...machine])).toMatchObject({ code: 0 });
  const configFile = join(root, 'etc/raftwall/raftwall.yaml');
  const { socket } = parseConfig(readFileSync(configFile, 'utf8')).config.api;
  mkdirSync(dirname(socket), { recursive: true });

  const node = new FakeNode();
  const api = new AdminApi(
    { socket, listen: null, tls: null, tokensFile: null, dashboardFiles: {} },
    { node, registry: new NodeRegistry().registry, config: {}, logger: null },
  );
  await api.start();
  onTestFinished(() => api.stop());
  let readings = 0;
  node.status = () => {
    readings += 1;
    return sampleStatus({ members: allReachable, quorum: readings > 2, ...changes });
  };
  const run = (...args) => runMain(socket, args);
  return { node, machine, run };
}

describe('while leadership moves', () => {
  it('nat-rules prints the rules', async () => {
    const { node, run } = await firewallInElection();
    const facts = { sourceNat: JSON.stringify({ rules: [], omitted: 0 }) };
    const nodes = allReachable.map(({ id }) => ({
      node: id,
      answered: true,
      wallClockMs: 0,
      facts,
    }));
    node.surveyed = { durationMs: 1, nodes };
    expect(await run('nat-rules', 'lo', '192.0.2.1', '--source', '10.0.0.0/8')).toMatchObject({
      code: 0,
      out: expect.stringContaining('192.0.2.1:1024-9087'),
    });
  });

  it('doctor compares the settings of the members', async () => {
    let readings = 0;
    const status = {
      get quorum() {
        readings += 1;
        return readings > 1;
      },
    };
    const findings = await examine({ status });
    expect(findings.filter(({ severity }) => ['warning', 'error'].includes(severity))).toEqual([]);
  });

  it('leave removes the member', async () => {
    const { machine, run } = await firewallInElection();
    expect(await run('leave', ...machine, '--dry-run')).toMatchObject({
      code: 0,
      out: expect.stringContaining('Remove the member fw1'),
    });
  });

  it('-F on a standby without VRRP deletes no flow', async () => {
    const { node, run } = await firewallInElection({ vrrp: null, active: 'fw2' });
    expect(await run('-F', '--yes')).toMatchObject({
      code: 0,
      err: expect.stringContaining('fw1 is not the active node'),
    });
    expect(node.table).toHaveLength(2);
  });
});

it('a quorum that is lost is reported after 2 s', async () => {
  const lost = sampleStatus({ quorum: false });
  let waitedMs = 0;
  const pause = async (ms) => {
    waitedMs += ms;
  };
  expect(await statusAfterElection({ status: async () => lost }, pause)).toBe(lost);
  expect(waitedMs).toBe(2_000);
});
