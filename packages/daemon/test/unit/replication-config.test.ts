import { describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { EXAMPLE_CONFIG } from '../../docgen/reference.ts';
import { parseConfig } from '../../src/config/index.ts';
import { writtenConfig } from '../../src/config/written-config.ts';
import { queueSelectors } from '../../src/host/queue-selectors.ts';
import { replicationOptions } from '../../src/part-options.ts';

const configOf = (section: string) =>
  parseConfig(`${EXAMPLE_CONFIG}replication: ${section}`, 'raftwall.yaml').config;
const optionsOf = (section: string) => replicationOptions(configOf(section));

describe('the section replication', () => {
  const section = `
    afterMs: 5s
    rules:
      - { match: { protocols: TCP, ports: "22, 8000-8099, 6000:6001" }, mode: Sync }
      - { match: { ports: 80, prefixes: [10.0.0.0/8], zones: 1, marks: 0x10/0xf0 }, mode: delayed }
      - { match: {}, mode: delayed, afterMs: 500 }`;

  it('takes asymmetric paths, unless TCP windows are checked', () => {
    expect(optionsOf('{ asymmetric: true }').asymmetric).toBe(true);
    expect(() => configOf('{ asymmetric: true }\nkernel: { tcpWindowTracking: strict }')).toThrow(
      /kernel\.tcpWindowTracking.*only one direction/,
    );
  });

  it('reads ports and ranges as people write them, and gives each rule its delay', () => {
    const { rules } = optionsOf(section);
    expect(rules[0]?.match.ports.map(({ first, last }) => [first, last])).toEqual([
      [22, 22],
      [8000, 8099],
      [6000, 6001],
    ]);
    expect(rules.map(({ mode, afterMs }) => `${mode} ${afterMs}`).slice(1)).toEqual([
      'delayed 5000',
      'delayed 500',
    ]);
  });

  it.each([
    ['protocols: tcp', 'protocols: tcp, ports: 22', 1],
    ['ports: 1-1024, prefixes: 10.0.0.0/8', 'ports: [22, 80], prefixes: 10.1.0.0/16', 1],
    ['ports: 1-1024', 'ports: [22, 5432]', 0],
    ['prefixes: 10.1.0.0/16', 'prefixes: 10.0.0.0/8', 0],
    ['protocols: tcp, ports: 22', 'ports: 22', 0],
  ])('after a rule for { %s }, one for { %s } has %i warnings', (first, second, count) => {
    const rules = `[{ match: { ${first} }, mode: none }, { match: { ${second} }, mode: sync }]`;
    const { warnings } = parseConfig(`${EXAMPLE_CONFIG}replication: { rules: ${rules} }`, 'f');
    expect(warnings.filter((it) => it.includes('(mode sync) never applies'))).toHaveLength(count);
  });

  it('is printed so that it reads the same', () => {
    const config = configOf(section);
    expect(parseConfig(stringify(writtenConfig(config)), 'printed').config).toEqual(config);
  });

  it.each([
    ['{ match: { ports: [90-80] }, mode: sync }', /rules\[0\]\.match\.ports\[0\].*"90-80"/],
    ['{ match: { ports: [22] }, mode: synch }', /rules\[0\]\.mode.*did you mean sync/],
    ['{ match: { ports: [22] }, mode: sync, afterMs: 5 }', /rules\[0\]\.afterMs.*mode is sync/],
    ['{ match: { protocols: [icmp], ports: [8] }, mode: none }', /a protocol without ports/],
    ['{ match: { ports: [] }, mode: none }', /match\.ports.*has 0 entries/],
    ['{ match: {}, mode: none }, { match: { ports: 22 }, mode: sync }', /matches every flow/],
    ['{ mode: none }', /rules\[0\]\.match.*is missing/],
  ])('refuses %s', (rule, message) => {
    expect(() => configOf(`{ rules: [${rule}] }`)).toThrow(message);
  });
});

describe("the kernel's share of the rules", () => {
  const selectorsOf = (section: string) =>
    queueSelectors(optionsOf(section)).map(
      ({ protocol, ports, isQueued }) => `${protocol ?? '*'} ${ports?.first ?? '*'} ${isQueued}`,
    );

  it('is empty without sync', () => {
    expect(selectorsOf('{ rules: [{ match: { ports: 53 }, mode: none }] }')).toEqual([]);
  });

  it('lets the flows of earlier rules pass', () => {
    const rules = '[{ match: { protocols: udp, ports: 53 }, mode: none }]';
    expect(selectorsOf(`{ default: sync, rules: ${rules} }`)).toEqual(['17 53 false', '* * true']);
  });

  it('is every flow if the rules have too many ports, unless those come after the last sync', () => {
    const ports = Array.from({ length: 256 }, (_, at) => 1_000 + 2 * at);
    const many = `{ match: { ports: [${ports}] }, mode: none }`;
    const ssh = '{ match: { protocols: tcp, ports: 22 }, mode: sync }';
    expect(selectorsOf(`{ rules: [${many}, ${ssh}] }`)).toEqual(['* * true']);
    expect(selectorsOf(`{ rules: [${ssh}, ${many}] }`)).toEqual(['6 22 true']);
  });

  it('queues too much rather than too little where it cannot decide', () => {
    const rules = `[
      { match: { protocols: tcp, zones: 1 }, mode: none },
      { match: { protocols: tcp, marks: 1 }, mode: sync }]`;
    expect(selectorsOf(`{ rules: ${rules} }`)).toEqual(['6 * true']);
  });
});
