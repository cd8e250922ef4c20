// Drawn rulesets, and what an operator expects of a firewall that has had them. It knows nothing of raftwall's code.
import { hosts, ports, sessionPort } from './probed-path.ts';

const mappedHost = hosts.at(-1);
export const bannableHosts = hosts.slice(0, -1);
export const lateInterface = 'vlan20';

export const firstFile = {
  start: 'flush ruleset',
  open: ports,
  ranges: [],
  verdict: 'accept',
  setOptions: '',
  extraPort: null,
  needsInterface: false,
  dropsSessions: false,
};

/** Most changes leave the sets as they are. */
export function drawFile(random, last) {
  const some = (all, share) => all.filter(() => random.chance(share));
  const sometimes = (key, draw) => (random.chance(0.4) ? { [key]: draw() } : {});
  return {
    ...last,
    start: random.pick(['flush ruleset', '', 'table inet fw\ndelete table inet fw']),
    open: some(ports, 0.75),
    extraPort: random.chance(0.3) ? random.pick(ports) : null,
    needsInterface: random.chance(0.25),
    ...sometimes('ranges', () => some(bannableHosts, 0.3)),
    ...sometimes('verdict', () => random.pick(['accept', 'drop'])),
    ...sometimes('setOptions', () => random.pick(['', 'auto-merge;', 'size 64;', 'counter;'])),
  };
}

export function textOf(file) {
  const { start, open, ranges, verdict, setOptions, extraPort, needsInterface } = file;
  const listed = ranges.map((it) => `${it}/24`);
  const extra = `table ip extra {
  chain forward { type filter hook forward priority 5; udp dport ${extraPort} drop; }
}`;
  return `${start}
define LISTED = { ${['192.0.2.1', ...listed]} }
table inet fw {
  set banned { type ipv4_addr; flags interval, timeout; ${setOptions} elements = $LISTED; }
  map verdicts { type ipv4_addr : verdict; }
  chain forward {
    type filter hook forward priority filter; policy drop;
    ${needsInterface ? `iif "${lateInterface}" drop` : ''}
    ${file.dropsSessions ? 'meta l4proto tcp drop' : ''}
    ct state established meta l4proto tcp accept
    tcp dport ${sessionPort} accept
    ip saddr @banned counter drop
    ip saddr vmap @verdicts
    udp dport { ${[9, ...open]} } accept
  }
}
add element inet fw verdicts { ${mappedHost} : ${verdict} }
${extraPort === null ? '' : extra}
`;
}

/** The tables of other programs. Each command may be repeated. */
export const otherPrograms = {
  fail2ban: `nft 'table inet f2b { chain c { type filter hook forward priority -1; ip saddr ${hosts[0]} udp dport ${ports[0]} drop; }; }'`,
  docker: `iptables -N DOCKER 2>/dev/null || true
iptables -A DOCKER -s ${hosts[1]} -p udp -m multiport --dports ${ports[1]},9 -j DROP
iptables -A FORWARD -j DOCKER`,
};

/** The site's table in a kernel: a file, and what was done at run time. */
export function freshRules(file) {
  return { file, bans: [], verdict: file.verdict, byHand: [] };
}

/** A range of a file takes the place of the bans inside it. */
export function withBans(rules, bans) {
  return { ...rules, bans: bans.filter((it) => !rules.file.ranges.includes(it)) };
}

export function afterLoad(rules, file) {
  const verdict = file.verdict === rules.file.verdict ? rules.verdict : file.verdict;
  return withBans({ ...freshRules(file), verdict }, rules.bans);
}

export function verdictCommand(verdict) {
  return `delete element inet fw verdicts { ${mappedHost} }; add element inet fw verdicts { ${mappedHost} : ${verdict} }`;
}

/** A shell script that gives a plain firewall these rules. */
export function plainScript({ file, bans, verdict, byHand }, programs) {
  const commands = [
    'flush ruleset',
    textOf({ ...file, start: '', needsInterface: false, verdict }),
    ...bans.map((it) => `insert rule inet fw forward ip saddr ${it} drop`),
    ...byHand.map((it) => `insert rule inet fw forward ${it}`),
  ];
  const others = programs.map((it) => otherPrograms[it]);
  return [`nft -f - <<'END'`, ...commands, 'END', ...others].join('\n');
}
