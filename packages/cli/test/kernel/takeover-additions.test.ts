import { join } from 'node:path';
import { readKeepalivedConf } from '@raftwall/keepalived/conf';
import { expect, it, onTestFinished } from 'vitest';
import { TestNamespace } from '../../../netlink/test/support/namespace.ts';
import { runKeepalived } from '../support/keepalived-dump.ts';
import { directoryWith } from '../support/keepalived-files.ts';

const routes = [
  ...['default dev eth0', 'default6 dev eth0', 'any dev eth0', 'all dev eth0'],
  ...['default via fd00::2', 'default via inet6 fd00::2', 'default src fd00::1 dev eth0'],
  ...['0.0.0.0/0 gw 10.0.0.2', '::/0 via fd00::2', 'default nexthop via fd00::2 dev eth0'],
  ...['src 10.0.0.1 to 10.1.0.0/24 via 10.0.0.2 dev eth0', 'via 10.0.0.2 metric 5 10.2.0.0/15'],
  ...['10.4.0.7 dev eth0 no_track', 'blackhole 10.5.0.0/25', 'unreachable 10.6.0.0/24'],
  ...['10.7.0.0/24 10.8.0.0/24 dev eth0', 'FD09:0:0:1ff::1/57 dev eth0', 'fd0a::1.2.3.4 dev eth0'],
  'fd0b::/64 from fd0c::/64 dev eth0',
  '10.9.0.0/24 nexthop via 10.0.0.2 dev eth0 weight 1 nexthop via 10.0.0.3 dev eth0 weight 2',
].map((it, i) => `table ${i + 1} ${it}`);
const rule = 'from 10.1.0.0/24 table 1 preference 1';

const list = (keyword: string, ...lines: string[]): string =>
  `${keyword} {\n${lines.join('\n')}\n}`;
const fileWith = (...lines: string[]): string =>
  join(directoryWith({ main: list('vrrp_instance A', ...lines) }), 'main');
const additionsOf = (lines: string) => readKeepalivedConf(fileWith(lines)).additions;

it('predicts the routes and the rule that the real keepalived adds', async () => {
  const namespace = new TestNamespace('additions');
  onTestFinished(() => namespace.dispose());
  namespace.run('ip link add eth0 up type veth peer name eth1');
  namespace.run('ip link set eth1 up');
  namespace.run('ip address add 10.0.0.1/24 dev eth0');
  namespace.run('ip address add fd00::1/64 dev eth0 nodad');
  const basics = 'interface eth0\nversion 3';
  const main = [
    list(
      'vrrp_instance A',
      `${basics}\nvirtual_router_id 1\nadvert_int 0.02\nvirtual_ipaddress { 10.0.0.9 }`,
      list('virtual_routes', ...routes),
      list('virtual_rules', rule),
    ),
    // Its log line comes when A has added everything.
    list(
      'vrrp_instance B',
      `${basics}\nvirtual_router_id 2\nadvert_int 0.1\nvirtual_ipaddress { 10.0.0.8 }`,
    ),
  ].join('\n');
  await runKeepalived(namespace, join(directoryWith({ main }), 'main'), /\(B\) Entering MASTER/);
  const shown = (what: string) => JSON.parse(namespace.run(`ip -json -N -details ${what}`));
  const families = [
    ['-4', '0.0.0.0/0', 32],
    ['-6', '::/0', 128],
  ];
  const added = families.flatMap(([flag, any, bits]) =>
    shown(`${flag} route show table all`).map(({ dst, table }) => ({
      table: Number(table),
      prefix: dst === 'default' ? any : dst.replace(/^[^/]+$/, `$&/${bits}`),
    })),
  );
  for (const [i, line] of routes.entries()) {
    expect.soft(additionsOf(list('virtual_routes', line)), line).toEqual({
      routes: added.filter(({ table }) => table === i + 1).map(({ prefix }) => prefix),
      hasRules: false,
      hasBackupScript: false,
      hasMasterScript: false,
      isWhole: true,
    });
  }
  expect(shown('rule show preference 1')).toMatchObject([{ protocol: '18' }]);
  expect(additionsOf(list('virtual_rules', rule))).toEqual({
    routes: [],
    hasRules: true,
    hasBackupScript: false,
    hasMasterScript: false,
    isWhole: true,
  });
});
