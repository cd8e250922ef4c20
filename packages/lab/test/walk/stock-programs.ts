import { firewallAddresses, plan } from '../../src/index.ts';

// Debian's network and firewall programs. Each has its packages, and a script that writes its configuration and enables its stock unit.

export const STREAM_PORT = 7200;
/** The only address of a firewall in this server's network is a VIP, so masquerade takes that. */
export const masqueraded = { vip: '203.0.113.1', server: '203.0.113.3' };
/** What the n-th firewall announces to host B. */
export const prefixOf = (index) => `10.9.${index}.0/24`;

const file = (path, text) => `cat >${path} <<'END'\n${text.replace(/^ +/gm, '')}\nEND`;

function eachLink(index, write) {
  const { left, right, members } = firewallAddresses(index);
  const addresses = Object.entries({ eth0: right, eth1: left, eth2: members });
  return addresses.map(([name, address]) => write(name, `${address}/24`)).join('\n');
}

const natRules = [
  `-d ${plan.hostB} -s ${plan.hostA} -j SNAT --to ${plan.virtualRight} --random-fully`,
  `-d ${masqueraded.server} -j MASQUERADE --random-fully`,
];

/** NetworkManager assigns its interfaces to firewalld's zones. */
const zones = { eth0: 'wan', eth1: 'lan', eth2: 'members' };
const zone = (device, more = '') =>
  file(
    `/etc/firewalld/zones/${zones[device]}.xml`,
    `<zone><interface name="${device}"/><protocol value="vrrp"/>${more}</zone>`,
  );

export const programs = {
  'systemd-networkd': {
    packages: 'systemd',
    script: (index) => [
      eachLink(index, (name, address) =>
        file(
          `/etc/systemd/network/10-${name}.network`,
          `[Match]\nName=${name}\n[Network]\nAddress=${address}`,
        ),
      ),
      'systemctl enable systemd-networkd',
    ],
  },
  ifupdown: {
    packages: 'ifupdown',
    script: (index) => [
      file(
        '/etc/network/interfaces',
        eachLink(
          index,
          (name, address) => `auto ${name}\niface ${name} inet static\naddress ${address}`,
        ),
      ),
    ],
  },
  NetworkManager: {
    packages: 'network-manager',
    script: (index) => [
      eachLink(index, (name, address) =>
        file(
          `/etc/NetworkManager/system-connections/${name}.nmconnection`,
          `[connection]\nid=${name}\ntype=ethernet\ninterface-name=${name}\nzone=${zones[name]}
          [ipv4]\nmethod=manual\naddress1=${address}\n[ipv6]\nmethod=link-local`,
        ),
      ),
      'chmod 600 /etc/NetworkManager/system-connections/*',
    ],
  },
  nftables: {
    packages: 'nftables',
    script: () => [
      file(
        '/etc/nftables.conf',
        `flush ruleset
        table ip site {
          chain forward {
            type filter hook forward priority filter; policy drop
            ct state established,related accept
            iifname eth1 ct state new accept
          }
          chain postrouting {
            type nat hook postrouting priority srcnat
            ip saddr ${plan.hostA} ip daddr ${plan.hostB} snat to ${plan.virtualRight} fully-random
            ip daddr ${masqueraded.server} masquerade fully-random
          }
        }`,
      ),
      'systemctl enable nftables',
    ],
  },
  'netfilter-persistent': {
    packages: 'iptables-persistent',
    script: () => [
      'iptables -P FORWARD DROP',
      'iptables -A FORWARD -m conntrack --ctstate ESTABLISHED,RELATED -j ACCEPT',
      'iptables -A FORWARD -i eth1 -m conntrack --ctstate NEW -j ACCEPT',
      ...natRules.map((rule) => `iptables -t nat -A POSTROUTING ${rule}`),
      'iptables-save >/etc/iptables/rules.v4',
    ],
  },
  firewalld: {
    packages: 'firewalld iptables',
    script: () => [
      zone('eth0'),
      zone('eth1'),
      zone('eth2', `<port port="${plan.peerPort}" protocol="tcp"/>`),
      file(
        '/etc/firewalld/policies/out.xml',
        '<policy target="ACCEPT"><ingress-zone name="lan"/><egress-zone name="wan"/></policy>',
      ),
      file(
        '/etc/firewalld/direct.xml',
        `<direct>${natRules.map((it) => `<rule ipv="ipv4" table="nat" chain="POSTROUTING" priority="0">${it}</rule>`).join('')}</direct>`,
      ),
    ],
  },
  Shorewall: {
    packages: 'shorewall',
    script: () => [
      ...Object.entries({
        zones: 'fw firewall\nnet ipv4\nloc ipv4\nsync ipv4',
        interfaces: '?FORMAT 2\nnet eth0\nloc eth1\nsync eth2',
        policy: 'fw all ACCEPT\nsync fw ACCEPT\nloc net ACCEPT\nnet all DROP\nall all REJECT',
        rules: '?SECTION NEW\nACCEPT all fw 112\nACCEPT net fw tcp 179',
        snat: `SNAT(${plan.virtualRight}:random) ${plan.hostA} eth0:${plan.hostB}
          MASQUERADE(random) ${plan.hostA} eth0:${masqueraded.server}`,
      }).map(([name, text]) => file(`/etc/shorewall/${name}`, text)),
      "sed -i 's/^IP_FORWARDING=.*/IP_FORWARDING=On/' /etc/shorewall/shorewall.conf",
      'systemctl enable shorewall',
    ],
  },
  FRR: {
    // Debian 13's package uses groupadd, which a minimal root lacks.
    packages: 'passwd frr',
    announces: true,
    script: (index) => [
      "sed -i 's/^bgpd=no/bgpd=yes/' /etc/frr/daemons",
      file(
        '/etc/frr/frr.conf',
        `router bgp 65000
        bgp router-id ${firewallAddresses(index).members}
        no bgp ebgp-requires-policy
        no bgp network import-check
        neighbor ${plan.hostB} remote-as 65002
        neighbor ${plan.hostB} timers connect 1
        address-family ipv4 unicast
        network ${prefixOf(index)}`,
      ),
    ],
  },
  BIRD: {
    packages: 'bird2',
    announces: true,
    script: (index) => [
      file(
        '/etc/bird/bird.conf',
        `router id ${firewallAddresses(index).members};
        protocol device {}
        protocol static { ipv4; route ${prefixOf(index)} blackhole; }
        protocol bgp {
          local as 65000; neighbor ${plan.hostB} as 65002; connect delay time 1; error wait time 1, 1;
          ipv4 { import none; export all; };
        }`,
      ),
    ],
  },
};
