import { RefusedError, type SurveyReport, UnreachableError } from '@raftwall/admin-api/client';
import { describe, expect, it, vi } from 'vitest';
import {
  problem,
  sampleCoverage,
  sampleStatus,
} from '../../../admin-api/test/fixtures/fake-node.ts';
import { findingsText } from '../../src/doctor/findings-text.ts';
import { allReachable, examine, goodRules, member, type Patient } from '../support/patient.ts';

/** What is otherwise, what doctor must find of it and nothing else, and what it must say. */
type Case = readonly [name: string, Patient, found: readonly string[], said?: RegExp];

/** `severity check`, of everything that is not right. */
async function troubles(patient: Patient): Promise<string[]> {
  const findings = await examine(patient);
  for (const { found, meaning, remedy, severity } of findings) {
    expect(found).not.toBe('');
    expect(meaning !== '' && remedy !== '').toBe(['warning', 'error'].includes(severity));
  }
  return findings
    .filter(({ severity }) => ['warning', 'error'].includes(severity))
    .map(({ check, severity }) => `${severity} ${check}`);
}

const edit = (from: string | RegExp, to: string) => (text: string) => {
  const edited = text.replace(from, to);
  expect(edited).not.toBe(text);
  return edited;
};
const sysctl = (name: string, value: number | null): Patient => ({
  sysctls: { [`net.netfilter.nf_conntrack_${name}`]: value },
});
const keepalived = (from: string | RegExp, to: string, mode: Patient['mode'] = 'follow') => ({
  mode,
  keepalived: edit(from, to),
});
const rules = (rule: string): Patient => ({ iptables: `${goodRules}${rule}\n` });
const nft = (body: string): Patient => ({ nft: `table inet t {\n${body}\n}\n` });
/** A conntrackd whose sync link is blocked, as after a migration, and a notify script with this text. */
const notified = (script: string | null): Patient => ({
  tools: { pgrep: '77 conntrackd\n' },
  config: edit('id: fw1 }', 'id: fw1, blockConntrackdPorts: [3780] }'),
  keepalived: edit('vrrp_sync_group G1 {', '$&\n  notify_backup "/notify backup"'),
  files: script === null ? {} : { '/notify': script },
});
const survey = (nodes: SurveyReport['nodes']): Patient => ({ survey: { nodes } });

describe('doctor', () => {
  it.each(['follow', 'lead', 'strict'] as const)(
    'finds nothing wrong where all is well: %s',
    async (mode) => {
      expect(await troubles({ mode })).toEqual([]);
      expect((await examine({ mode })).length).toBeGreaterThan(20);
    },
  );

  const cases: readonly Case[] = [
    [
      'conntrackd',
      { tools: { pgrep: '77 conntrackd -d\n' } },
      ['error conntrackd.running'],
      /pid 77/,
    ],
    [
      'conntrackd that is blocked',
      {
        tools: { pgrep: '77 conntrackd\n' },
        config: edit('id: fw1 }', 'id: fw1, blockConntrackdPorts: [3780] }'),
      },
      ['warning conntrackd.running'],
    ],
    [
      'M10: conntrackd and its notify script',
      notified('conntrackd -F'),
      ['error conntrackd.running'],
    ],
    ['M10: a notify script that cannot be read', notified(null), ['error conntrackd.running']],
    [
      'M10: a script that only mails',
      notified('# conntrackd\nmail'),
      ['warning conntrackd.running'],
    ],
    ['conntrackd without Sync', { tools: { pgrep: '77 conntrackd -C /config\n' } }, []],
    ['the wrapper', { tools: { pgrep: '77 conntrackd -d /raftwalld.js --config /config\n' } }, []],
    // The kernel.
    ['no tracking', sysctl('max', null), ['error kernel.conntrack']],
    ['no events', sysctl('events', 0), ['error kernel.events'], /emit no events,/],
    ['events for listeners', sysctl('events', 2), ['warning kernel.events'], /never emit events/],
    ['loose', sysctl('tcp_loose', 1), ['warning kernel.tcp-loose']],
    ['smaller max', sysctl('max', 50_000), ['warning kernel.room'], /holds at most 50000/],
    ['full', sysctl('count', 90_000), ['error kernel.room'], /90000 entries of at most 100000/],
    ['few buckets', sysctl('buckets', 4_096), ['warning kernel.buckets'], /walks 49 tuples/],
    ['no forwarding', { sysctls: { 'net.ipv4.ip_forward': 0 } }, ['warning kernel.forwarding']],
    [
      'liberal against strict',
      { config: edit('maxEntries: 100000', 'tcpWindowTracking: strict') },
      ['warning kernel.tcp-be-liberal'],
    ],
    ['windows checked', sysctl('tcp_be_liberal', 0), ['warning kernel.tcp-be-liberal'], /RST/],
    ...['4.19.0-27-amd64', '5.4.0-200-generic', '5.13.19'].map(
      (release): Case => [
        `Linux ${release}`,
        { sysctls: { 'kernel.osrelease': release } },
        ['error kernel.version'],
        /older than 5\.14/,
      ],
    ),
    ['Linux 10.0', { sysctls: { 'kernel.osrelease': '10.0.1' } }, []],
    [
      'a buffer that was not granted',
      survey([
        member('fw1', {
          'eventBuffer configuredBytes': '67108864',
          'eventBuffer grantedBytes': '212992',
        }),
      ]),
      ['warning kernel.event-buffer'],
      /fw1 has an event buffer of 212992 bytes/,
    ],
    [
      'small buffer',
      { config: edit('maxEntries: 100000', 'eventBufferBytes: 70000') },
      ['warning kernel.event-buffer'],
      /enough for about 54 events/,
    ],
    [
      'no forwarding of IPv6, which alone is needed',
      {
        config: edit(/virtualAddresses: .*/, 'virtualAddresses: ["fd00::100"]'),
        keepalived: (text) =>
          text.replace('192.168.0.100/24', 'fd00::100/64').replace(/ +192\.168\.1\.100.*\n/, ''),
        sysctls: { 'net.ipv4.ip_forward': 0, 'net.ipv6.conf.all.forwarding': 0 },
      },
      ['warning kernel.forwarding', 'warning ruleset.snat-own'],
      /net\.ipv6\.conf\.all\.forwarding is 0/,
    ],
    ['clock', { tools: { timedatectl: 'no\n' } }, ['warning kernel.clock']],

    // The rules.
    ['flowtable', nft('\tflowtable ft {'), ['warning ruleset.flowtable'], /flowtable ft/],
    ['offload', nft('\t\tip protocol tcp flow add @ft'), ['warning ruleset.flowtable']],
    ['masquerade', rules('-A POSTROUTING -j MASQUERADE'), ['warning ruleset.masquerade']],
    ['masquerade of nft', nft('\t\toifname "x" masquerade'), ['warning ruleset.masquerade']],
    [
      'timeout policy',
      rules('-A PREROUTING -j CT --timeout voip'),
      ['warning ruleset.timeout-policy'],
    ],
    ['timeout policy of nft', nft('\t\tct timeout set "voip"'), ['warning ruleset.timeout-policy']],
    ['redirect', rules('-A PREROUTING -j REDIRECT --to-ports 3128'), ['warning ruleset.proxy']],
    ['redirect of nft', nft('\t\ttcp dport 80 redirect'), ['warning ruleset.proxy']],
    ['tproxy of nft', nft('\t\ttcp dport 80 tproxy ip to :3128'), ['warning ruleset.proxy']],
    [
      'nothing about ICMP redirects',
      nft('\t\ticmp type redirect\n\t\ticmpv6 type nd-redirect'),
      [],
    ],
    ['connbytes', rules('-A FORWARD -m connbytes'), ['warning ruleset.connbytes']],
    ['connbytes of nft', nft('\t\tct original bytes > 5 drop'), ['warning ruleset.connbytes']],
    ['quota', nft('\t\tquota over 5 mbytes drop'), ['warning ruleset.quota']],
    ['recent', rules('-A FORWARD -m recent --set'), ['warning ruleset.recent']],

    ['secmark', rules('-A FORWARD -j CONNSECMARK --save'), ['warning ruleset.secmark']],
    ['event mask', rules('-A PREROUTING -j CT --ctevents new,destroy'), ['warning ruleset.events']],
    ['event mask of nft', nft('\t\tct event set new,destroy'), ['warning ruleset.events']],
    ["conntrackd's event mask", rules('-A PREROUTING -j CT --ctevents destroy,assured'), []],
    ['pptp', rules('-A PREROUTING -j CT --helper pptp'), ['warning ruleset.pptp']],
    [
      'SNAT to an own address',
      rules('-A POSTROUTING -j SNAT --to-source 192.168.1.11:1024-2048'),
      ['warning ruleset.snat-own'],
      /SNAT to 192\.168\.1\.11,/,
    ],
    ['snat of nft', nft('\t\tsnat ip6 to fd00:0::11'), ['warning ruleset.snat-own']],
    [
      'nothing about SNAT to an address that another firewall has too',
      {
        ...rules('-A POSTROUTING -j SNAT --to-source 192.168.1.11'),
        status: { members: allReachable.map((it) => ({ ...it, addresses: ['192.168.1.11'] })) },
      },
      [],
    ],
    [
      'an ignored prefix that contains a VIP',
      { config: edit('destroyHoldMs: 1000', 'filter: { ignoreAddresses: [192.168.1.96/28] }') },
      ['warning config.warning', 'warning ruleset.nat-ignored'],
      /192\.168\.1\.96\/28, which contains the virtual IP 192\.168\.1\.100/,
    ],
    [
      'an ignored prefix that contains a DNAT address',
      {
        ...nft('ip daddr 203.0.113.8 tcp dport 80 dnat ip to 192.168.1.3'),
        config: edit('destroyHoldMs: 1000', 'filter: { ignoreAddresses: [203.0.113.0/24] }'),
      },
      ['warning ruleset.nat-ignored'],
      /NAT address 203\.0\.113\.8 /,
    ],
    [
      'flows that are not replicated',
      { status: { coverage: sampleCoverage() } },
      ['error coverage.flows'],
      /10 tcp flows are not replicated, for example: tcp .* sport=40000 /,
    ],
    [
      'no ready standby',
      { status: { members: allReachable.map((it) => ({ ...it, ready: it.id === 'fw1' })) } },
      ['error coverage.standby', 'warning cluster.members', 'warning cluster.members'],
    ],
    [
      'unknown coverage',
      { status: { coverage: null } },
      ['warning cluster.sessions', 'warning coverage.flows'],
    ],
    ['no rules', { iptables: '' }, ['error ruleset.tracking']],
    ['no tools', { iptables: null, nft: null }, ['warning ruleset.read']],

    // keepalived.
    ['no file', { keepalived: () => null }, ['error keepalived.file']],
    [
      'an address that keepalived lacks',
      keepalived(/ +192\.168\.1\.100.*\n/, ''),
      ['warning keepalived.virtual-addresses'],
      /192\.168\.1\.100 is in cluster\.virtualAddresses/,
    ],
    [
      'nothing about SNAT to a VIP that only keepalived.conf lists',
      { config: edit(', "192.168.1.100"', '') },
      [],
    ],
    [
      'nothing about one more VIP in keepalived.conf',
      keepalived('192.168.0.100/24 dev eth1', '192.168.0.100/24\n192.168.0.101/24'),
      [],
    ],
    [
      'a group without any listed VIP',
      {
        keepalived: (text) =>
          `${text.replaceAll('.100/', '.101/')}vrrp_instance X { advert_int 0.3\nvirtual_ipaddress { 192.168.0.100\n192.168.1.100 } }`,
      },
      ['error keepalived.virtual-addresses', 'warning keepalived.sync-group'],
      /has no VIP of G1/,
    ],
    [
      'a second instance beside the followed one',
      { config: edit('group: G1', 'instance: G1_eth1'), ...keepalived(/^ {4}G1_eth0\n/m, '') },
      ['warning keepalived.sync-group'],
      /G1_eth0 .* does not move with G1_eth1/,
    ],
    ['nothing about blocks on one line', keepalived(/\{\n +(\S+)\n +\}/g, '{ $1 }'), []],
    [
      'a byte-order mark',
      keepalived(/^.*?global_defs/s, '\ufeffglobal_defs'),
      ['error keepalived.syntax'],
    ],
    ['an include loop', keepalived(/^/, 'include main\n'), ['error keepalived.file'], /main:1: /],
    [
      'preempt_delay',
      keepalived('priority 100', 'preempt_delay 300'),
      ['warning keepalived.preempt'],
      /preempt_delay 300/,
    ],
    ['nothing about a track file without a weight', keepalived('  weight 20\n', ''), []],
    [
      'a track file that is defined after its use',
      keepalived(/(track_file ready \{.*?\})(.*)/s, '$2$1'),
      ['error keepalived.track-file', 'warning keepalived.syntax'],
    ],
    [
      'a FIFO without its user',
      keepalived('/fifo raftwall', '/fifo'),
      ['warning keepalived.fifo-user'],
      /belongs to raftwall/,
    ],
    [
      'a script user who cannot reach the track file',
      { ...keepalived('script_user root', 'script_user nobody'), tools: { setpriv: 'no\n' } },
      ['error keepalived.script-user'],
      /runs as nobody, who cannot enter/,
    ],
    ['another fifo', keepalived('/fifo', '/pipe'), ['warning keepalived.fifo']],
    [
      'another group',
      keepalived('vrrp_sync_group G1', 'vrrp_sync_group G2'),
      ['error keepalived.instance'],
      /the file has: G2/,
    ],
    ['an instance alone', keepalived(/^ {4}G1_eth0\n/m, ''), ['warning keepalived.sync-group']],
    [
      'a ghost',
      keepalived(/^ {4}G1_eth0\n/m, '    G1_eth0\n    VI_no\n'),
      ['error keepalived.sync-group'],
    ],
    ['another track file', keepalived('/ready"', '/steady"'), ['error keepalived.track-file']],
    [
      'tracked by nobody',
      keepalived(/ {2}track_file \{\n {4}ready\n {2}\}\n/, ''),
      ['error keepalived.track-file'],
      /does not track it/,
    ],
    [
      'no weight taken',
      keepalived(/ *sync_group_tracking_weight\n/, ''),
      ['error keepalived.track-file'],
      /sync_group_tracking_weight/,
    ],
    [
      'weight of strict',
      keepalived('weight 20', 'weight 0 reverse'),
      ['error keepalived.track-file'],
    ],
    [
      'weight 0',
      keepalived('weight 20', 'weight 0'),
      ['error keepalived.track-file'],
      /1 means FAULT/,
    ],
    [
      'weight not reverse',
      keepalived('weight 0 reverse', 'weight 0', 'strict'),
      ['error keepalived.track-file'],
    ],
    ['nopreempt', keepalived('priority 100', 'nopreempt'), ['error keepalived.preempt']],
    [
      'preempt in strict',
      keepalived(/ *nopreempt\n/, '', 'strict'),
      ['warning keepalived.preempt'],
    ],
    ['begins as MASTER', keepalived('state BACKUP', 'state MASTER'), ['warning keepalived.state']],
    [
      'priority',
      keepalived('priority 100', 'priority 240', 'lead'),
      ['warning keepalived.priority'],
    ],
    [
      'a priority that leaves the leader no step above a ready node',
      keepalived('priority 100', 'priority 214', 'lead'),
      ['warning keepalived.priority'],
      /reach 254/,
    ],
    [
      'a priority that readiness does not outweigh',
      keepalived('priority 100', 'priority 150'),
      ['warning keepalived.priority'],
      /readiness has no effect/,
    ],
    [
      'a script that weighs less than readiness',
      keepalived(/(vrrp_script[^}]*)weight 20/, '$1weight 10'),
      ['warning keepalived.liveness'],
      /may keep the VIPs/,
    ],
    [
      'a script that weighs less where it is tracked',
      keepalived(/^ {4}alive_ready\n/m, '    alive_ready weight 10\n'),
      ['warning keepalived.liveness'],
      /alive_ready has weight 10, the track file 20/,
    ],
    [
      'a script whose weight is reversed',
      keepalived(/^ {4}alive_ready\n/m, '    alive_ready weight 20 reverse\n'),
      ['error keepalived.liveness'],
    ],
    [
      'a script that weighs enough where it is tracked',
      {
        keepalived: (text) =>
          text
            .replace(/(vrrp_script[^}]*)weight 20/, '$1weight 10')
            .replace(/^ {4}alive_ready\n/m, '    alive_ready weight 20\n'),
      },
      [],
    ],
    [
      'nothing about a script whose failure takes away enough',
      keepalived(/(vrrp_script[^}]*)weight 20/, '$1weight -60'),
      [],
    ],
    [
      'a script with a weight in strict, where none moves the address',
      keepalived('  fall 3\n', '  fall 3\n  weight 20\n', 'strict'),
      ['warning keepalived.liveness'],
      /with nopreempt a weight cannot move the VIPs/,
    ],
    [
      'U5 nothing about rare adverts, which raftwalld reads from keepalived.conf',
      {
        keepalived: (text) => text.replaceAll('advert_int 0.3', 'advert_int 3'),
        config: edit(', advertIntervalMs: 300', ''),
      },
      [],
    ],
    [
      'nobody who looks at the age of the track file',
      keepalived(/ {2}track_script \{\n {4}alive_ready\n {2}\}\n/, ''),
      ['warning keepalived.liveness'],
      /hangs or was killed/,
    ],
    [
      'a script that looks at something else',
      keepalived('find /var/lib/raftwall/keepalived/ready ', 'find /run/other ', 'strict'),
      ['warning keepalived.liveness'],
    ],
    [
      'adverts that are too fast for the mode lead',
      {
        keepalived: (text) => text.replaceAll('advert_int 0.3', 'advert_int 0.2'),
        config: (text) =>
          text
            .replace('advertIntervalMs: 300', 'advertIntervalMs: 200')
            .replace('mode: follow', 'mode: lead'),
      },
      ['warning config.warning', 'warning keepalived.timers'],
      /is not below keepalived's master-down interval/,
    ],
    [
      'nothing about adverts that are not those of the configuration',
      { config: edit('advertIntervalMs: 300', 'advertIntervalMs: 400') },
      [],
    ],
    [
      'adverts of several lengths',
      keepalived('advert_int 0.3', 'advert_int 0.31'),
      ['warning keepalived.advert-interval'],
    ],
    [
      'a MASTER that yields without a word',
      keepalived('vrrp_higher_prio_send_advert true', ''),
      ['warning keepalived.gratuitous-arp'],
    ],
    [
      'IPVS without its sync daemon',
      keepalived(/$/, 'virtual_server 192.168.1.100 80 {\n  lb_kind NAT\n}\n'),
      ['warning keepalived.ipvs'],
    ],
    [
      'nothing about IPVS with its sync daemon',
      keepalived(/$/, 'virtual_server fwmark 1 {\n}\nglobal_defs {\n  lvs_sync_daemon eth2\n}\n'),
      [],
    ],
    [
      'one instance that does',
      keepalived('state BACKUP', 'higher_prio_send_advert off'),
      ['warning keepalived.gratuitous-arp'],
    ],
    [
      'vrrp_strict, with which all do',
      keepalived('enable_script_security', 'vrrp_strict'),
      ['warning keepalived.gratuitous-arp'],
    ],
    [
      'VRRP 2',
      keepalived(/ *vrrp_version 3\n/, ''),
      ['error keepalived.advert-interval', 'error keepalived.advert-interval'],
    ],
    [
      'nothing about a short deferral, which raftwalld extends',
      { config: edit('destroyHoldMs: 1000', 'destroyHoldMs: 800') },
      [],
    ],
    [
      'an unknown keyword',
      keepalived('global_defs {', 'global_defs { x'),
      ['warning keepalived.syntax'],
    ],

    // The configuration.
    ['no configuration', { config: () => null }, ['error config.file']],
    [
      'a fault',
      { config: edit('name: edge', 'name: "!"') },
      ['error config.file'],
      /cluster\.name/,
    ],
    [
      'two voters in the mode lead',
      {
        config: (text) =>
          text.replace(/ {4}- \{ id: fw3.*\n/, '').replace('mode: follow', 'mode: lead'),
      },
      ['warning config.warning'],
      /two voters/,
    ],

    [
      'no certificate in its file',
      { config: edit('cert: /b', 'cert: /c') },
      ['warning config.certificates'],
      /peers\.tls\.cert: no certificate can be read in \/c/,
    ],

    // The daemon and the other members.
    ['no daemon', { status: new UnreachableError('/s', null) }, ['error daemon.reachable']],
    [
      'not ready',
      { status: { ready: false, notReadyReason: 'late' } },
      ['error daemon.ready'],
      /late/,
    ],
    ['no quorum', { status: { quorum: false } }, ['error daemon.quorum', 'warning members.survey']],
    [
      'a member away',
      { status: { members: sampleStatus().members } },
      ['error cluster.members'],
      /fw3 is unreachable/,
    ],
    [
      'a member away, on a follower',
      { status: { role: 'follower', members: sampleStatus().members } },
      ['error cluster.members'],
    ],
    [
      'a stopped keepalived',
      { problems: [problem('keepalived-stopped', 'fw3', 'keepalived is not running on fw3.')] },
      ['error daemon.health'],
      /^keepalived is not running on fw3/,
    ],
    ['nothing in a pair', { status: { members: allReachable.slice(0, 2) } }, []],
    [
      'two masters',
      { problems: [problem('split-brain', null, 'Split brain.')] },
      ['error daemon.split-vip'],
    ],
    [
      'tables that have parted',
      { problems: [problem('tables-differ', 'fw1', 'The tables differ.')] },
      ['error daemon.tables'],
    ],
    ['a full table', { status: { flows: 9, flowsMax: 9 } }, ['error cluster.table-limit']],
    [
      'a table nearly full',
      { status: { flows: 90, flowsMax: 100 } },
      ['warning cluster.table-limit'],
      /90 of at most 100 flows/,
    ],
    [
      'refused',
      { survey: new RefusedError(404, 'unknown-route', 'x') },
      ['warning members.survey'],
    ],
    [
      'a silent member',
      survey([member('fw1'), { node: 'fw2', answered: false, wallClockMs: 0, facts: {} }]),
      ['warning members.survey'],
      /fw2 did not report/,
    ],
    [
      'sysctls-differ',
      { problems: [problem('sysctls-differ', null, 'They differ.')] },
      ['warning members.sysctl'],
    ],
    [
      'settings-differ',
      { problems: [problem('settings-differ', null, 'They differ.')] },
      ['error members.config'],
    ],
    [
      'rules-differ',
      { problems: [problem('rules-differ', null, 'They differ.')] },
      ['error members.ruleset'],
    ],
    [
      'sets-differ',
      { problems: [problem('sets-differ', null, 'They differ.')] },
      ['error ruleset.dynamic-sets'],
    ],
    [
      'helpers-differ',
      { problems: [problem('helpers-differ', null, 'They differ.')] },
      ['warning members.helpers'],
    ],
    [
      'clock-offset',
      { problems: [problem('clock-offset', null, 'They differ.')] },
      ['warning members.clock'],
    ],
  ];

  for (const [name, patient, expected, said] of cases) {
    it(`finds: ${name}`, async () => {
      expect((await troubles(patient)).sort()).toEqual([...expected].sort());
      if (said === undefined) return;
      const found = await examine(patient);
      const texts = found.flatMap(({ severity, found: text, meaning }) =>
        ['warning', 'error'].includes(severity) ? [text, meaning] : [],
      );
      expect(texts).toContainEqual(expect.stringMatching(said));
    });
  }

  it.each([
    [60, []],
    [80, ['warning config.certificates', 'warning config.certificates']],
    [101, ['error config.certificates', 'error config.certificates']],
    [-2, ['error config.certificates', 'error config.certificates']],
  ])('looks at certificates for 100 days: after %i days', async (days, expected) => {
    vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + days * 86_400_000 });
    try {
      expect(await troubles({})).toEqual(expected);
    } finally {
      vi.useRealTimers();
    }
  });

  it('says how far the priorities of the others may be away', async () => {
    const found = (await examine({})).find(({ check }) => check === 'keepalived.priority');
    expect(found).toMatchObject({
      severity: 'ok',
      found: expect.stringMatching(/priority 100 here: .* less than its weight, 20$/),
    });
  });

  it('says of accounting and helpers how they are set, which is never wrong', async () => {
    const said = async (patient: Patient, check: string) =>
      (await examine(patient)).filter((it) => it.check === check);
    for (const [acct, words] of [
      [0, /acct is 0.*none are kept/],
      [1, /acct is 1.*restart at zero after a failover/],
    ] as const) {
      const [finding] = await said(sysctl('acct', acct), 'kernel.accounting');
      expect(finding).toMatchObject({ severity: 'ok', found: expect.stringMatching(words) });
    }
    const helper = rules('-A PREROUTING -p udp --dport 69 -j CT --helper tftp');
    for (const [patient, words] of [
      [{}, /name no helper/],
      [helper, /helpers: tftp; expectations are replicated/],
    ] as const) {
      const [finding] = await said(patient, 'ruleset.helpers');
      expect(finding).toMatchObject({ severity: 'ok', found: expect.stringMatching(words) });
    }
  });

  it.each<[string, Patient, string]>([
    ['kernel.clock', {}, 'skipped'],
    ['kernel.clock', { tools: { timedatectl: 'yes\n' } }, 'ok'],
    ['services.boot', {}, 'skipped'],
    ['members.paths', {}, 'skipped'],
    ['members.ruleset', {}, 'ok'],
    ['members.ruleset', survey([member('fw1'), { ...member('fw2'), answered: false }]), 'skipped'],
  ])('M11: %s is ok only if it was checked: %j', async (name, patient, expected) => {
    const findings = (await examine(patient)).filter(({ check }) => check === name);
    expect(findings.map(({ severity }) => severity)).toEqual([expected]);
  });

  it('checks no kernel on a witness', async () => {
    const onWitness = await examine({
      config: (text) =>
        text
          .replace('node: { id: fw1 }', 'node: { id: fw1, witness: true }')
          .replace(/^vrrp:.*\n/m, ''),
      ...sysctl('max', null),
    });
    expect(onWitness.filter(({ check }) => /^(kernel|ruleset|keepalived)/.test(check))).toEqual([]);
  });

  it('names init and join on a machine that is not set up', async () => {
    const findings = await examine({
      config: () => null,
      status: new UnreachableError('/s', null),
    });
    expect(findings.filter(({ severity }) => severity === 'error')).toMatchObject([
      { remedy: expect.stringMatching(/raftwall init.*raftwall join/) },
    ]);
  });

  it('reports IPVS without its sync daemon once', async () => {
    const files = { '/proc/net/ip_vs': 'TCP  C0A80164:0050 rr \n' };
    const conf = keepalived(/$/, 'virtual_server 192.168.1.100 80 {\n}\n');
    expect(await troubles({ ...conf, files })).toEqual(['warning kernel.ipvs']);
  });

  it('goes on without a daemon: files, rules and kernel are looked at all the same', async () => {
    const found = await troubles({
      status: new UnreachableError('/s', null),
      keepalived: edit('/fifo', '/pipe'),
      ...sysctl('events', 0),
    });
    expect(found.sort()).toEqual([
      'error daemon.reachable',
      'error kernel.events',
      'warning keepalived.fifo',
    ]);
  });

  it('shows the worst last, with what it means and how to mend it', async () => {
    const text = findingsText(await examine(sysctl('events', 0)), { isInteractive: false }, 'ok');
    expect(text).toMatch(/^ok {7}config\.file: \/config is valid\n/);
    expect(text).toContain(`error    kernel.events: nf_conntrack_events is 0 [kernel-events-off]
         meaning: flows emit no events, so`);
    expect(text).toMatch(/\n1 error, 0 warnings, \d+ skipped, \d+ passed\n$/);
  });

  it.each([
    ['skipped', ['skipped', 'error']],
    ['warning', ['error']],
  ] as const)('lists the findings from %s on, and counts the others', async (least, listed) => {
    const findings = await examine(sysctl('events', 0));
    const text = findingsText(findings, { isInteractive: false }, least);
    expect([...new Set(text.match(/^[a-z]+/gm))]).toEqual(listed);
    expect(text).toMatch(/\n1 error, 0 warnings, \d+ skipped, [1-9]\d+ passed\n$/);
  });
});
