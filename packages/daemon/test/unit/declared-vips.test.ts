import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readKeepalivedConf } from '@raftwall/keepalived/conf';
import { expect, it } from 'vitest';
import { parseConfig } from '../../src/config/config-file.ts';
import { withDeclaredInterval } from '../../src/config/declared-interval.ts';
import { withDeclaredVips, withMasterVips } from '../../src/config/declared-vips.ts';
import { liveOptions } from '../../src/part-options.ts';
import { keepalivedFile } from '../../src/vrrp/keepalived-file.ts';

const { config } = parseConfig(`
cluster: { name: edge, members: [{ id: fw1, address: 10.77.0.1 }], virtualAddresses: [10.1.0.1] }
node: { id: fw1 }
peers: { insecure: true }
vrrp:
  groups:
    - { name: a, instance: { instance: A }, trackFile: /run/a, select: { prefixes: [10.1.0.0/16] } }
    - { name: b, instance: { instance: B }, trackFile: /run/b, select: { prefixes: [10.2.0.0/16] } }
`);
const conf = confOf(`
vrrp_instance A {
  interface eth0
  virtual_ipaddress {
    10.1.0.1/24
    10.1.0.2/24
  }
}
vrrp_instance B {
  interface eth1
  virtual_ipaddress {
    10.2.0.1/24
  }
}
vrrp_instance unrelated {
  interface eth2
  virtual_ipaddress {
    10.3.0.1/24
  }
}`);
const byGroup = ({ vrrp }) => vrrp.groups.map((it) => it.virtualAddresses);

function confOf(text) {
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-vips-'));
  const file = join(directory, 'keepalived.conf');
  writeFileSync(file, text);
  const read = readKeepalivedConf(file);
  rmSync(directory, { recursive: true });
  return read;
}

it('each traffic group gets the VIPs of its own instances', () => {
  const all = withDeclaredVips(config, conf);
  expect(byGroup(all)).toEqual([['10.1.0.1', '10.1.0.2'], ['10.2.0.1']]);
  expect(all.cluster.virtualAddresses).toEqual(['10.1.0.1', '10.1.0.2', '10.2.0.1']);
});

it('only in a group that lists no VIP do those of keepalived.conf show the MASTER', () => {
  expect(byGroup(withMasterVips(config, conf))).toEqual([['10.1.0.1'], ['10.2.0.1']]);
});

it('keepalived.conf cannot be generated for a group that lists no VIP', () => {
  expect(() => keepalivedFile(config, {})).toThrow('cluster.virtualAddresses lists no VIP for B');
});

it('U5 the timers follow the longest advert_int of the traffic groups', () => {
  const instance = (name, seconds) => `vrrp_instance ${name} {\n  advert_int ${seconds}\n}\n`;
  const slow = confOf(instance('A', 1) + instance('B', 2) + instance('unrelated', 9));
  expect(liveOptions(withDeclaredInterval(config, conf)).capture.destroyHoldMs).toBe(3_000);
  expect(liveOptions(withDeclaredInterval(config, slow))).toMatchObject({
    capture: { destroyHoldMs: 6_000 },
    activity: { handoverMs: 9_000, leaveMs: 9_000 },
  });
  expect(withDeclaredInterval(config, null)).toBe(config);
});
