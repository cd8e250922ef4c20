import { dirname } from 'node:path';
import { type KeepalivedConf, scriptsReading, type VrrpScript } from '@raftwall/keepalived/conf';
import type { VrrpOptions } from '../../config/index.ts';
import { type Finding, failed, ok } from '../host/finding.ts';
import type { Host } from '../host/host.ts';

/** keepalived runs scripts as this user if it exists. */
const defaultScriptUser = 'keepalived_script';

interface Ids {
  readonly uid: string;
  readonly gid: string;
}

/** A liveness script that does not run as root. */
interface UserScript {
  readonly script: VrrpScript;
  /** Of its track file. */
  readonly directory: string;
  /** null if the user or the group does not exist. */
  readonly ids: Ids | null;
}

/** Checks that the users in keepalived.conf exist, and fit the owner of the FIFO. */
export async function userChecks(
  conf: KeepalivedConf,
  vrrp: VrrpOptions,
  host: Host,
): Promise<Finding[]> {
  const dropped = (await userScripts(conf, vrrp, host))
    .filter(({ ids }) => ids === null)
    .map(({ script: { name, runsAs } }) =>
      failed('keepalived-misconfigured', 'script-user', {
        found: `vrrp_script ${name} runs as ${runsAs.join(':')}, which does not exist`,
        meaning: 'keepalived drops the script, so a firewall whose raftwalld hangs keeps the VIPs',
        remedy: `set user root in vrrp_script ${name}`,
      }),
    );
  return [...(await fifoChecks(conf, vrrp.fifo, host)), ...dropped];
}

/** Tries to enter the directory of each track file as the user of its script. */
export async function scriptAccessChecks(
  conf: KeepalivedConf,
  vrrp: VrrpOptions,
  host: Host,
): Promise<Finding[]> {
  const findings: Finding[] = [];
  for (const it of await userScripts(conf, vrrp, host)) {
    if (it.ids !== null) findings.push(...(await accessChecks(it, it.ids, host)));
  }
  return findings;
}

async function userScripts(
  conf: KeepalivedConf,
  { groups }: VrrpOptions,
  host: Host,
): Promise<UserScript[]> {
  const found: UserScript[] = [];
  for (const { trackFile } of groups) {
    for (const script of scriptsReading(conf, trackFile)) {
      const isDefault = script.runsAs.length === 0;
      const ids = await idsOf(isDefault ? [defaultScriptUser] : script.runsAs, host);
      // Without its default user, keepalived runs scripts as root.
      const isRoot = ids === null ? isDefault : ids.uid === '0';
      if (!isRoot) found.push({ script, directory: dirname(trackFile), ids });
    }
  }
  return found;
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
    return [failed('keepalived-misconfigured', 'fifo-user', { found, meaning, remedy })];
  }
  if (owner === null) return [];
  if (owner.uid === '0' || owner.uid === named?.uid) {
    return [ok(check, `keepalived accepts the owner of the FIFO, ${owner.name}`)];
  }
  const found = `${path} belongs to ${owner.name}, but vrrp_notify_fifo names ${fifo.user ?? 'no user'}`;
  const meaning =
    'keepalived 2.4 and later do not use this FIFO, so raftwalld would receive no VRRP notifications';
  return [failed('keepalived-settings', 'fifo-user', { found, meaning, remedy })];
}

async function accessChecks(
  { script: { name, runsAs }, directory }: UserScript,
  ids: Ids,
  host: Host,
): Promise<Finding[]> {
  const check = 'keepalived.script-user';
  const [user = defaultScriptUser] = runsAs;
  const remedy = `set user root in vrrp_script ${name}`;
  const answer = await host.output('setpriv', [
    ...['--reuid', ids.uid, '--regid', ids.gid, '--clear-groups'],
    ...['sh', '-c', 'test -x "$1" && echo yes || echo no', 'sh', directory],
  ]);
  const subject = `vrrp_script ${name} runs as ${user}`;
  if (answer?.trim() === 'yes') return [ok(check, `${subject}, who can enter ${directory}`)];
  const meaning =
    'a script that cannot reach the track file always fails, and does not detect a raftwalld that hangs';
  if (answer !== null) {
    return [
      failed('keepalived-misconfigured', 'script-user', {
        found: `${subject}, who cannot enter ${directory}`,
        meaning,
        remedy,
      }),
    ];
  }
  const found = `${subject}, whose access to ${directory} could not be checked`;
  return [
    failed('check-skipped', 'script-user', {
      found,
      meaning,
      remedy: 'run doctor as root, with setpriv installed',
    }),
  ];
}

async function ownerOf(path: string, host: Host): Promise<{ uid: string; name: string } | null> {
  const text = await host.output('stat', ['-c', '%u %U', '--', path]);
  const [uid, name] = text?.trim().split(' ') ?? [];
  return uid === undefined || name === undefined ? null : { uid, name };
}

/** Null if the user or the group does not exist. */
async function idsOf([user = '', group]: readonly string[], host: Host): Promise<Ids | null> {
  const entry = async (database: string, key: string): Promise<readonly string[]> =>
    (await host.output('getent', [database, '--', key]))?.split(':') ?? [];
  const [, , uid, ownGid] = await entry('passwd', user);
  const gid = group === undefined ? ownGid : (await entry('group', group))[2];
  return uid === undefined || gid === undefined ? null : { uid, gid };
}
