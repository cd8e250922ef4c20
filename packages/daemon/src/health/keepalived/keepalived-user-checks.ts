import { dirname } from 'node:path';
import {
  type KeepalivedConf,
  scriptsReading,
  type VrrpScript,
} from '@raftwall/keepalived/internal';
import type { VrrpOptions } from '../../config/index.ts';
import { error, type Finding, ok, warning } from '../host/finding.ts';
import type { Host } from '../host/host.ts';

/** keepalived runs scripts as this user if it exists. */
const defaultScriptUser = 'keepalived_script';

/** Checks the users in keepalived.conf against the owner of the FIFO and the permissions of the track files' directories. */
export async function keepalivedUserChecks(
  conf: KeepalivedConf,
  { fifo, groups }: VrrpOptions,
  host: Host,
): Promise<Finding[]> {
  const findings = await fifoChecks(conf, fifo, host);
  for (const { trackFile } of groups) {
    for (const script of scriptsReading(conf, trackFile)) {
      findings.push(...(await scriptChecks(script, dirname(trackFile), host)));
    }
  }
  return findings;
}

async function fifoChecks({ fifos }: KeepalivedConf, path: string, host: Host): Promise<Finding[]> {
  const check = 'keepalived.fifo-user';
  const fifo = fifos.find((it) => it.path === path);
  if (fifo === undefined) return [];
  const owner = (await ownerOf(path, host)) ?? (await ownerOf(dirname(path), host));
  const remedy = `name the user of raftwalld: vrrp_notify_fifo ${path} ${owner?.name ?? 'USER'}`;
  const named = fifo.user === null ? null : await idsOf([fifo.user], host);
  if (fifo.user !== null && named === null) {
    const found = `vrrp_notify_fifo names the user ${fifo.user}, which does not exist`;
    const meaning = 'keepalived ignores the FIFO, so raftwalld receives no VRRP notifications';
    return [error(check, { found, meaning, remedy })];
  }
  if (owner === null) return [];
  if (owner.uid === '0' || owner.uid === named?.uid) {
    return [ok(check, `keepalived accepts the owner of the FIFO, ${owner.name}`)];
  }
  const found = `${path} belongs to ${owner.name}, but vrrp_notify_fifo names ${fifo.user ?? 'no user'}`;
  const meaning =
    'keepalived 2.4 and later do not use this FIFO, so raftwalld would receive no VRRP notifications';
  return [warning(check, { found, meaning, remedy })];
}

async function scriptChecks(
  { name, runsAs }: VrrpScript,
  directory: string,
  host: Host,
): Promise<Finding[]> {
  const check = 'keepalived.script-user';
  const [user = defaultScriptUser] = runsAs;
  const ids = await idsOf([user, ...runsAs.slice(1)], host);
  // Without its default user, keepalived runs scripts as root.
  if (ids === null ? runsAs.length === 0 : ids.uid === '0') return [];
  const remedy = `set user root in vrrp_script ${name}`;
  if (ids === null) {
    const found = `vrrp_script ${name} runs as ${runsAs.join(':')}, which does not exist`;
    const meaning =
      'keepalived drops the script, so a firewall whose raftwalld hangs keeps the VIPs';
    return [error(check, { found, meaning, remedy })];
  }
  const answer = await host.output('setpriv', [
    ...['--reuid', ids.uid, '--regid', ids.gid, '--clear-groups'],
    ...['sh', '-c', 'test -x "$1" && echo yes || echo no', 'sh', directory],
  ]);
  const subject = `vrrp_script ${name} runs as ${user}`;
  if (answer?.trim() === 'yes') return [ok(check, `${subject}, who can enter ${directory}`)];
  const meaning =
    'a script that cannot reach the track file always fails, and does not detect a raftwalld that hangs';
  if (answer !== null) {
    return [error(check, { found: `${subject}, who cannot enter ${directory}`, meaning, remedy })];
  }
  const found = `${subject}, whose access to ${directory} could not be checked`;
  return [warning(check, { found, meaning, remedy: 'run doctor as root, with setpriv installed' })];
}

async function ownerOf(path: string, host: Host): Promise<{ uid: string; name: string } | null> {
  const text = await host.output('stat', ['-c', '%u %U', '--', path]);
  const [uid, name] = text?.trim().split(' ') ?? [];
  return uid === undefined || name === undefined ? null : { uid, name };
}

/** Null if the user or the group does not exist. */
async function idsOf(
  [user = '', group]: readonly string[],
  host: Host,
): Promise<{ uid: string; gid: string } | null> {
  const entry = async (database: string, key: string): Promise<readonly string[]> =>
    (await host.output('getent', [database, '--', key]))?.split(':') ?? [];
  const [, , uid, ownGid] = await entry('passwd', user);
  const gid = group === undefined ? ownGid : (await entry('group', group))[2];
  return uid === undefined || gid === undefined ? null : { uid, gid };
}
