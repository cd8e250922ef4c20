import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseConfig } from '@raftwall/daemon/config';
import { describe, expect, it } from 'vitest';
import { importKeepalived, type KeepalivedImport } from '../../src/import/keepalived.ts';
import { directoryWith, FIXTURES } from '../support/keepalived-files.ts';

const plain = readFileSync(join(FIXTURES, 'plain.conf'), 'utf8');

function imported(main: string): KeepalivedImport {
  return importKeepalived(join(directoryWith({ main }), 'main'), undefined);
}

function run(
  main: string,
  ...more: string[]
): { stdout: string; stderr: string; status: number | null } {
  const files = [
    join(FIXTURES, '../conntrackd-full.conf'),
    '--keepalived',
    join(directoryWith({ main }), 'main'),
  ];
  const program = join(import.meta.dirname, '../../bin/raftwall');
  return spawnSync(program, ['import', ...files, ...more], { encoding: 'utf8' });
}

describe('import --keepalived', () => {
  it.each(['plain', 'include', 'oneline-group', 'oneline-unicast-peer', 'variable-plain'])(
    '%s.conf',
    (name) => {
      expect(imported(`include ${name}.conf`)).toMatchObject({
        addressEntries: ['192.0.2.1', '198.51.100.1'],
        instance: { kind: 'group', name: 'G1' },
        advertIntervalMs: 100,
        warnings: [],
      });
    },
  );

  it.each([
    ['0.2', 200, 'fast', 1_000],
    ['1', 1_000, 'default', 3_000],
    ['3', 3_000, 'default', 9_000],
  ])('sets timers that fit advert_int %s', (seconds, advertIntervalMs, timing, destroyHoldMs) => {
    const text = plain.replaceAll('advert_int 0.1', `@other advert_int ${seconds}`);
    const { stdout } = run(text, '--keepalived-id', 'other');
    const { config, warnings } = parseConfig(
      stdout
        .replace('"FILL-IN"', '"172.16.0.3:7650"')
        .replace('name: FILL-IN', 'name: edge')
        .replaceAll('FILL-IN', '/pem'),
    );
    expect(config).toMatchObject({
      cluster: { timing: { name: timing } },
      vrrp: { advertIntervalMs },
      capture: { destroyHoldMs },
    });
    expect(warnings).toEqual([]);
  });

  it('prints the sync group that two instances need', () => {
    const { stdout, stderr, status } = run('include no-sync-group.conf');
    expect(status).toBe(0);
    expect(stdout).toContain('instance: { group: "G1" }');
    for (const text of [stdout, stderr])
      expect(text).toContain('A sync group is needed for LAN, WAN');
    const group = /^vrrp_sync_group.*^\}/ms.exec(stderr)?.[0];
    expect(imported(`include no-sync-group.conf\n${group}`)).toEqual(imported(plain));
  });

  it('reports an instance outside the group, several groups, and a file without VIPs', () => {
    expect(imported(plain.replace('    WAN\n', '')).warnings[0]).toMatch(/needed for WAN:/);
    expect(imported(`${plain}vrrp_sync_group G2 { }`)).toMatchObject({
      instance: null,
      warnings: [expect.stringMatching(/several sync groups: G1, G2/)],
    });
    expect(imported('include gone').warnings).toEqual([
      expect.stringMatching(/main:1: no file matches gone/),
      expect.stringMatching(/has no virtual IP/),
    ]);
  });

  it('names a member of the group that is no instance', () => {
    const { warnings } = imported(plain.replace('    WAN\n', '    wan\n'));
    expect(warnings[0]).toMatch(/main:\d+: sync group G1 names wan, which is no vrrp_instance/);
  });

  it('writes a link-local VIP once for each interface', () => {
    const { stdout } = run(plain.replace(/[\d.]+\/24/g, 'FE80::1/64'));
    expect(stdout).toContain('virtualAddresses: ["fe80::1%eth1","fe80::1%eth0"]');
  });

  it('fails with the place when a limit is exceeded', () => {
    expect(run('include main')).toMatchObject({
      status: 1,
      stdout: '',
      stderr: expect.stringMatching(/main:1: include loop/),
    });
  });
});
