import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { sharedRoots, startTraffic } from './debian-site.ts';
import { editYaml, onEvery, pairFromFile, readOn, writeOn } from './pair-from-file.ts';
import { blockOf, quoted, stepsOf } from './readme.ts';

const roots = sharedRoots();
const PAGE = 'docs/operations/monitoring.md';
const APT = 'apt-get install -y --no-install-recommends';
const MONITOR = `${APT} prometheus prometheus-alertmanager`;
const EXAMPLES = `${quoted(PAGE, '/usr/share/doc/raftwall/examples')}/prometheus`;
const patiently = { timeout: 180_000, interval: 3_000 };

/** The four steps of "Prometheus", on Debian's own configuration files. */
async function watch(firewall, monitor) {
  const printed = await firewall.run(
    quoted(PAGE, 'raftwall api-token create prometheus --role reader'),
  );
  const [job] = parse(printed.slice(printed.indexOf('scrape_configs:'))).scrape_configs;
  const ca = readOn(firewall, quoted(PAGE, '/var/lib/raftwall/pki/ca.pem'));
  writeOn(monitor, job.tls_config.ca_file, ca);

  const alerts = quoted(PAGE, 'raftwall-alerts.yml');
  writeOn(monitor, `/etc/prometheus/${alerts}`, readOn(firewall, `${EXAMPLES}/${alerts}`));
  editYaml(monitor, '/etc/prometheus/prometheus.yml', (it) => {
    it.addIn(['scrape_configs'], job);
    it.set('rule_files', [alerts]);
    it.setIn(['global', 'external_labels'], parse(blockOf(PAGE, 'yaml')).global.external_labels);
  });

  const routing = `${EXAMPLES}/${quoted(PAGE, 'raftwall-alertmanager.yml')}`;
  const { route, inhibit_rules } = parse(readOn(firewall, routing));
  editYaml(monitor, '/etc/prometheus/alertmanager.yml', (it) => {
    it.addIn(['route', 'routes'], route.routes[0]);
    for (const rule of inhibit_rules) it.addIn(['inhibit_rules'], rule);
  });
  await monitor.run('systemctl restart prometheus prometheus-alertmanager');
}

it("Debian's Prometheus and the Nagios check are quiet on a healthy pair, and report a failover", async () => {
  const site = await pairFromFile(roots(), `${MONITOR} jq`);
  const traffic = await startTraffic(site);
  const [nagios] = stepsOf(PAGE);
  await onEvery(site, `${APT} jq`);
  await site.take(nagios);

  // Any machine on the member link will do.
  const monitor = await site.addBlank('fw3');
  site.machines.delete('fw3');
  await monitor.run(`echo '127.0.0.1 localhost' >/etc/hosts\n${MONITOR}`);
  await watch(site.on('fw1'), monitor);
  const query = async (expression) =>
    JSON.parse(
      await monitor.run(`promtool query instant -o json http://127.0.0.1:9090 '${expression}'`),
    );
  await expect.poll(() => query('raftwall_sessions_safe == 1'), patiently).toHaveLength(2);
  await expect.poll(() => query('raftwall:member_seen:timestamp'), patiently).toHaveLength(2);
  expect(await query('ALERTS')).toEqual([]);

  const master = await site.activeHolder();
  await site.powerOff(master);
  await traffic.expectAlive();
  const alerts = async () =>
    JSON.parse(await monitor.run('amtool --alertmanager.url=http://127.0.0.1:9093 alert -o json'));
  await expect.poll(alerts, patiently).toMatchObject([
    {
      labels: { alertname: quoted(PAGE, 'RaftwallFailover'), cluster: 'edge', member: master },
      annotations: { runbook_url: expect.stringMatching(/^https:\/\/docs\.example\.net\//) },
    },
  ]);
  expect(await onEvery(site, `(${nagios.script}) || echo $?`)).toEqual(['2\n']);
  const [warnings] = await onEvery(site, `${quoted(PAGE, 'journalctl -u raftwalld')} -p warning`);
  expect(warnings).toContain(`"${quoted(PAGE, 'problem')}":`);
}, 900_000);
