import { expect, it } from 'vitest';
import { plan, waitFor } from '../../src/index.ts';
import { type Box, withPair } from './pair.ts';

const FAIL2BAN = 'fail2ban-client -c $PWD/fail2ban';

/** @param actions by jail */
async function startFail2ban(box: Box, actions: Record<string, string>): Promise<void> {
  await box.sh(
    'cp -r /etc/fail2ban .; rm -r fail2ban/jail.d; mkdir /run/fail2ban /var/lib/fail2ban; touch auth.log',
  );
  const jails = Object.entries(actions).map(
    ([name, action]) =>
      `[${name}]\nenabled = true\nfilter =\nfailregex = refused <ADDR>\nlogpath = ${box.path('auth.log')}\nbackend = polling\nbantime = 600\naction = ${action}\n`,
  );
  box.write('fail2ban/jail.conf', jails.join(''));
  await box.sh(`${FAIL2BAN} start >fail2ban.log 2>&1`);
}

async function startFirewalld(box: Box): Promise<void> {
  await box.sh('nft flush ruleset; cp -r /etc/firewalld .');
  const zone = (device: string, more = ''): string =>
    `<zone><interface name="${device}"/><protocol value="vrrp"/>${more}</zone>`;
  const forwardPort = `<forward-port port="2222" protocol="tcp" to-port="22" to-addr="${plan.hostA}"/>`;
  box.write('firewalld/zones/wan.xml', zone('eth0', forwardPort));
  box.write('firewalld/zones/lan.xml', zone('eth1', '<service name="ssh"/>'));
  box.write(
    'firewalld/zones/members.xml',
    zone('eth2', `<port port="${plan.peerPort}" protocol="tcp"/>`),
  );
  box.write(
    'firewalld/policies/out.xml',
    `<policy target="CONTINUE"><ingress-zone name="lan"/><egress-zone name="wan"/><port port="${plan.echoPort}" protocol="tcp"/></policy>`,
  );
  await box.sh(`exec >firewalld.log 2>&1; mkdir /run/dbus; dbus-daemon --system
    firewalld --nofork --log-target console --system-config $PWD/firewalld &`);
  await waitFor('firewalld runs', () => box.sh('firewall-cmd --state'), { intervalMs: 1_000 });
  await startFail2ban(box, { ssh: 'firewallcmd-rich-rules[port=22]' });
}

it('firewalld is green through reloads and bans, and red without a forward or NAT rule', () =>
  withPair(startFirewalld, async (pair) => {
    const { fw1, fw2 } = pair;
    await pair.staysGreen(async () => {
      await pair.onBoth((box) =>
        box.sh(`firewall-cmd --zone lan --add-service http; firewall-cmd --policy out --add-service https
          firewall-cmd --runtime-to-permanent`),
      );
      await fw2.sh('firewall-cmd --reload');
    }, /firewalld differ.*The order differs/);
    await pair.staysGreen(
      () => fw1.sh(`firewall-cmd --reload; ${FAIL2BAN} set ssh banip 192.0.2.7`),
      /192\.0\.2\.7/,
    );
    await fw2.sh(`firewall-cmd --policy out --remove-port ${plan.echoPort}/tcp`);
    await pair.becomesRed('rules-differ', /Only on fw1: .*dport 7000/);
    await expect.poll(() => pair.alarms(fw1)).not.toEqual([]);
    await fw2.sh(`firewall-cmd --reload
      firewall-cmd --zone wan --remove-forward-port port=2222:proto=tcp:toport=22:toaddr=${plan.hostA}`);
    await pair.becomesRed('rules-differ', /Only on fw1: .*dnat/);
    await fw2.sh('firewall-cmd --reload');
  }));

it('M13 reloads of firewalld leave the VIPs on the MASTER', () =>
  withPair(startFirewalld, async (pair) => {
    const { fw1, fw2 } = pair;
    await pair.becomesGreen();
    const log = () => fw1.read('run/raftwalld.log') + fw2.read('run/raftwalld.log');
    const moves = () => log().match(/^.*has the VIP.*/gm);
    const before = moves();
    await fw1.sh('for round in 1 2 3 4 5; do firewall-cmd --reload; done');
    await pair.becomesGreen();
    expect(moves()).toEqual(before);
  }));

const shorewall = {
  zones: 'fw firewall\nnet ipv4\nloc ipv4\nsync ipv4\n',
  interfaces: '?FORMAT 2\nnet eth0 tcpflags,nosmurfs\nloc eth1 tcpflags\nsync eth2\n',
  policy: 'fw all ACCEPT\nsync fw ACCEPT\nnet all DROP\nall all REJECT\n',
  rules: `?SECTION NEW\nACCEPT all fw vrrp\nACCEPT loc net tcp ${plan.echoPort}\nACCEPT loc net udp 53\n`,
  snat: `SNAT(${plan.virtualRight}) 192.168.0.0/24 eth0\n`,
};

function runShorewall(
  box: Box,
  command: string,
  changes: Partial<typeof shorewall> = {},
): Promise<string> {
  for (const [name, text] of Object.entries({ ...shorewall, ...changes }))
    box.write(`shorewall/${name}`, text);
  return box.sh(
    `mkdir -p /var/lib/shorewall /run/lock; cp /etc/shorewall/shorewall.conf shorewall; shorewall ${command} $PWD/shorewall`,
  );
}

it('Shorewall is green through reloads, and red without a forward or NAT rule', () =>
  withPair(
    (box) => runShorewall(box, 'start'),
    async (pair) => {
      const { fw1, fw2 } = pair;
      await pair.staysGreen(() => runShorewall(fw2, 'reload'), /sha-lh-/);
      await pair.staysGreen(
        () => runShorewall(fw1, 'reload', { rules: `${shorewall.rules}ACCEPT loc fw tcp 22\n` }),
        /--dport 22 /,
      );
      await runShorewall(fw2, 'reload', { rules: shorewall.rules.replace(/.* tcp .*\n/, '') });
      await pair.becomesRed('rules-differ', /Only on fw1: `[^`]*--dport 7000 -j ACCEPT`\.$/);
      await runShorewall(fw2, 'reload', { snat: '' });
      await pair.becomesRed('rules-differ', /Only on fw1: .*SNAT/);
      await runShorewall(fw2, 'reload');
    },
  ));

const jails = {
  nft: 'nftables[port=22]',
  plain: 'iptables[port=22]',
  legacy: 'iptables[port=22, iptables=iptables-legacy]',
  ipset: 'iptables-ipset[port=22]',
};

it("fail2ban's bans from ssh are green, and a forward ban that one firewall lacks is red", () =>
  withPair(
    (box) => startFail2ban(box, { ...jails, through: 'iptables[chain=FORWARD, port=22]' }),
    async (pair) => {
      const { fw1, fw2 } = pair;
      const ban = (box: Box, address: string) =>
        box.sh(
          Object.keys(jails)
            .map((jail) => `${FAIL2BAN} set ${jail} banip ${address}`)
            .join(';'),
        );
      await pair.staysGreen(
        () => ban(fw1, '192.0.2.7'),
        /iptables filter.*legacy filter.*f2b-table/s,
      );
      await pair.staysGreen(() => ban(fw2, '192.0.2.8'), /elements of ipset.*elements of set/s);
      await pair.staysGreen(() => fw2.sh(`${FAIL2BAN} reload --restart`), /192\.0\.2\.8/);
      await pair.onBoth((box) => box.sh(`${FAIL2BAN} set through banip 192.0.2.9`));
      await fw1.sh(`${FAIL2BAN} set through unbanip 192.0.2.9`);
      await pair.becomesRed('rules-differ', /Only on fw2: .*192\.0\.2\.9/);
      await fw2.sh(`${FAIL2BAN} set through unbanip 192.0.2.9`);
    },
  ));

/** With a default route, wg-quick adds a table of its own. */
async function writeTunnel(box: Box): Promise<void> {
  const rules =
    'iptables -A FORWARD -i %i -j ACCEPT; iptables -A FORWARD -o %i -j ACCEPT; iptables -t nat -A POSTROUTING -s 10.8.0.0/24 -o eth0 -j MASQUERADE';
  const [own, peer] = (await box.sh('wg genkey; wg genkey | wg pubkey')).split('\n');
  const lines = [
    ...['[Interface]', `PrivateKey = ${own}`, 'Address = 10.8.0.1/24'],
    ...[`PostUp = ${rules}`, `PostDown = ${rules.replaceAll('-A', '-D')}`],
    ...['[Peer]', `PublicKey = ${peer}`, 'AllowedIPs = 0.0.0.0/0\n'],
  ];
  box.write('wg0.conf', lines.join('\n'), 0o600);
}

it('WireGuard on one firewall is green, unless its rules apply to other flows', () =>
  withPair(writeTunnel, async (pair) => {
    const { fw1, fw2 } = pair;
    const tunnel = (box: Box, command: string) =>
      box.sh(`wg-quick ${command} ./wg0.conf >wg.log 2>&1`);
    await pair.staysGreen(() => tunnel(fw1, 'up'), /fw1: `-A FORWARD -i wg0.*wg-quick-wg0/s);
    await pair.staysGreen(
      () => Promise.all([tunnel(fw1, 'down'), tunnel(fw2, 'up')]),
      /fw2: `-A FORWARD -i wg0/,
    );
    await fw2.sh('iptables -t nat -I POSTROUTING -o eth0 -j MASQUERADE');
    await pair.becomesRed('rules-differ', /Only on fw2: `-A POSTROUTING -o eth0 -j MASQUERADE`\./);
    await fw2.sh('iptables -t nat -D POSTROUTING 1');
  }));

async function startSuricata(box: Box): Promise<void> {
  await box.sh(
    'suricata -c $PWD/suricata.yaml -q 0 -l /var/log -S /dev/null >suricata.log 2>&1 & echo $! >suricata.pid',
  );
  await expect.poll(() => box.read('suricata.log')).toMatch(/engine started/i);
}

it('an inline Suricata is named until it runs with stream.midstream', () =>
  withPair(
    async (box) => {
      await box.sh(`cp "$(dirname "$(command -v suricata)")/../etc/suricata/suricata.yaml" .
        iptables -t mangle -A FORWARD -j NFQUEUE --queue-bypass`);
      await startSuricata(box);
    },
    async (pair) => {
      await pair.becomesRed('foreign-queue', /On fw2.*without stream.midstream.*-j NFQUEUE/);
      expect(await pair.fw2.finding('ruleset.queue')).toContain('stream.midstream to true');
      await pair.onBoth(async (box) => {
        await box.sh(`sed -i 's/^stream:/&\\n  midstream: true/' suricata.yaml; kill $(cat suricata.pid)
          while grep -q . /proc/net/netfilter/nfnetlink_queue; do sleep 0.2; done; rm suricata.log`);
        await startSuricata(box);
      });
    },
  ));
