import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished } from 'vitest';
import { firewallAddresses, plan, Traffic } from '../../src/index.ts';
import { startBird } from '../../src/routed/routing-daemon.ts';
import { DebianSite, health } from './debian-site.ts';
import { stepsOf } from './readme.ts';
import { masqueraded, programs, STREAM_PORT } from './stock-programs.ts';

export const onBoth = (action) => Promise.all([1, 2].map((index) => action(`fw${index}`, index)));

/** A pair that has booted with these programs, and has no sysctl but forwarding. The package of raftwall is not installed yet. */
export async function stockPair(roots, names) {
  const packages = names.map((it) => programs[it].packages).join(' ');
  const install = `apt-get install -y --no-install-recommends procps ${packages}`;
  roots.download(install);
  roots.download(stepsOf('README.md')[0].script);
  const site = await DebianSite.create(roots, 2, { isBare: true });
  await onBoth(async (name, index) => {
    const forwarding = 'echo net.ipv4.ip_forward=1 >/etc/sysctl.d/50-forward.conf';
    const scripts = names.flatMap((it) => programs[it].script(index));
    await site.on(name).run([`${install} >&2`, forwarding, ...scripts].join('\n'));
    await site.shutDown(name);
    await site.powerOn(name);
    // Its unit is up before it has loaded its direct rules.
    if (names.includes('firewalld'))
      await expect
        .poll(() => site.on(name).namespace.exec('nft', ['list ruleset']))
        .toContain('table ip nat');
  });
  return site;
}

/** Runs the script on a firewall whose forwarding is on, although a file of sysctl.d would turn it off. */
export async function expectNoChange(machine, script) {
  const stateOf = async () => ({
    rules: await machine.namespace.exec('nft', ['--stateless', 'list', 'ruleset']),
    sysctls: await machine.run("sysctl -a -r '^net' 2>/dev/null | grep -v nf_conntrack_count"),
  });
  await machine.run('echo net.ipv4.ip_forward=0 >/etc/sysctl.d/99-hardening.conf');
  const before = await stateOf();
  expect(before.sysctls).toContain('ip_forward = 1');
  await machine.run(`${script}\nrm /etc/sysctl.d/99-hardening.conf`);
  expect(await stateOf()).toEqual(before);
}

export async function createCluster(site) {
  const vips = `--vip ${masqueraded.vip}/24%eth0 --vip`;
  for (const { where, script } of stepsOf('README.md').slice(1, 3))
    await site.take({ where, script: script.replace('--vip', vips) });
  await health(site.on('fw1')).toMatchObject({ sessionsSafe: true });
}

/** Busy and idle TCP sessions, with SNAT and with masquerade, and a UDP stream. */
export async function startSessions({ topology: { hostA: a, hostB: b } }) {
  await b.ip([`address add ${masqueraded.server}/24 dev eth0`]);
  // The hosts keep sending to the old MASTER, and retry each second, so their packets meet every phase of its boot.
  const eager = [
    'neigh.eth0.delay_first_probe_time=3600',
    'tcp_rto_max_ms=1000',
    'tcp_retries2=250',
  ];
  for (const host of [a, b])
    await host.exec('sysctl', ['--ignore', '--write', ...eager.map((it) => `net.ipv4.${it}`)]);
  const busy = { sessions: 25, intervalMs: 50 };
  const loads = Object.entries({
    SNAT: await Traffic.open({ a, b }, busy),
    masquerade: await Traffic.open(
      { a, b },
      { ...busy, host: masqueraded.server, echoPort: 7_077 },
    ),
  });
  const sources = startStream(a, b);
  return {
    async expectToSurvive(what, outage) {
      for (const [, it] of loads) await it.openIdle(50, 20);
      // The youngest session is then 2 s old.
      await sleep(2_500);
      for (const [, it] of loads) await it.stopOpening();
      await outage();
      const answers = sources.length;
      for (const [nat, it] of loads) {
        await it.mark();
        const { survived, faults } = await it.settle(120_000);
        expect([survived, faults], `${what}, ${nat}`).toEqual([25, {}]);
        expect(await it.probe(), `${what}, ${nat}`).toMatchObject({ established: 20, dead: 0 });
      }
      await expect.poll(() => sources.length).toBeGreaterThan(answers);
      expect([...new Set(sources)], `${what}, UDP`).toEqual([sources[0]]);
    },
  };
}

/** @returns a list that grows with each answer, by the source that the server saw */
function startStream(a, b) {
  const start = (host, code) =>
    host.spawn(process.execPath, [
      '--eval',
      `const socket = dgram.createSocket('udp4'); setTimeout(process.exit, 900_000); ${code}`,
    ]);
  start(
    b,
    `socket.bind(${STREAM_PORT}).on('message', (_, it) => socket.send(it.address + ':' + it.port, it.port, it.address))`,
  );
  const client = start(
    a,
    `socket.on('message', (it) => console.log(String(it)));
    setInterval(() => socket.send('', ${STREAM_PORT}, '${plan.hostB}', () => {}), 50)`,
  );
  const sources = [];
  createInterface({ input: client.stdout }).on('line', (it) => sources.push(it));
  return sources;
}

/** Host B becomes the BGP peer of both firewalls. @returns by prefix: when it last got the route */
export async function watchRoutes({ topology: { hostB } }) {
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-router-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const peers = [1, 2].map(
    (index) => `protocol bgp {
      local as 65002; neighbor ${firewallAddresses(index).right} as 65000; passive; hold time 6; error wait time 1, 1;
      graceful restart off; long lived graceful restart off; ipv4 { import all; export none; };
    }`,
  );
  const base = `router id ${plan.hostB}; protocol device {} protocol kernel { ipv4 { export all; }; }`;
  await startBird(hostB, directory, [base, ...peers].join('\n'));
  const learnedAtMs = new Map();
  createInterface({ input: hostB.spawn('ip', ['monitor', 'route']).stdout }).on('line', (it) =>
    learnedAtMs.set(it.split(' ')[0], Date.now()),
  );
  return learnedAtMs;
}
