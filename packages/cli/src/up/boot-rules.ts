// The steps that make a firewall boot with the cluster's confirmed rules.
import { existsSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import {
  type BootFiles,
  bootFilesOf,
  includesCopy,
  includesFile,
  nftablesConfs,
  revisionHeader,
} from '@raftwall/daemon/config';
import { expandedConf } from '@raftwall/daemon/rules';
import { FileWriter } from '../setup/file-changes.ts';
import { allOrNothing } from '../setup/undo.ts';
import type { Action, Site } from './site.ts';

const rootRights = { mode: 0o644 };

/** None without `rules.managed`. No step loads or removes a rule. */
export async function bootRulesActions(site: Site): Promise<readonly Action[]> {
  const { config, machine, services } = site;
  if (!config.rules?.managed || config.node.witness || !config.kernel.apply) return [];
  const confs = nftablesConfs(join(machine.root, 'etc'));
  const files = { ...bootFilesOf(machine.configFile, machine.dataDir), confs };
  const conf = confs.find((it) => existsSync(it)) ?? confs[0]!;
  const isEnabled = (await services?.isEnabled('nftables')) ?? true;
  const enable = { text: 'Enable nftables', run: () => services!.run('enable', 'nftables') };
  return [
    ...dropInActions(site, files, conf),
    ...copyActions(site, files, conf, isEnabled),
    ...confActions(files, conf),
    ...(isEnabled ? [] : [enable]),
  ];
}

/** RHEL's unit flushes the tables of other programs at a reload. */
function dropInActions({ machine }: Site, files: BootFiles, conf: string): Action[] {
  const dropIn = join(machine.root, 'etc/systemd/system/nftables.service.d/raftwall.conf');
  const content = [
    '# Written by raftwall up.',
    '[Unit]',
    `ConditionPathExists=!${files.notInForce}`,
    '[Service]',
    'ExecReload=',
    `ExecReload=/usr/sbin/nft -f ${conf}\n`,
  ].join('\n');
  if (textOf(dropIn) === content) return [];
  const run = (): Promise<void> => write((it) => it.write(dropIn, content, rootRights));
  return [{ text: `Write ${dropIn}`, run }];
}

/** Until the first revision, the copies have the site's own file. With both copies lost, an empty one would boot an open firewall. */
function copyActions(site: Site, files: BootFiles, conf: string, isEnabled: boolean): Action[] {
  const text = textOf(conf);
  if (!hasRevision(files) && !includesCopy(text, files)) {
    const isInForce = isEnabled && !existsSync(files.notInForce);
    return [takeOver(site, files, conf, isInForce)];
  }
  // Release 0.6.0 has stored an empty file if nftables.service was disabled, although a script may have loaded nftables.conf.
  const backup = `${conf}.before-raftwall`;
  const wasEmptied = existsSync(files.dataCopy) && textOf(files.dataCopy) === '';
  if (!hasRevision(files) && wasEmptied && textOf(backup) !== '')
    return [takeOver(site, files, backup, false)];
  if (existsSync(files.secondCopy) || !existsSync(files.dataCopy)) return [];
  const copy = async (writer: FileWriter): Promise<void> => {
    if (!existsSync(files.secondCopy))
      await writeSecondCopy(writer, site, files, textOf(files.dataCopy));
  };
  return [{ text: `Copy ${files.dataCopy} to ${files.secondCopy}`, run: () => write(copy) }];
}

/** @param isInForce false if nftables.service has not loaded the file so far. It then does not until the first revision, but a script still can. */
function takeOver(site: Site, files: BootFiles, source: string, isInForce: boolean): Action {
  const { owner } = site.machine;
  const work = async (writer: FileWriter): Promise<void> => {
    const text = textOf(source);
    const expanded = (await expandedConf(text)) ?? text;
    // raftwalld may have got the cluster's ruleset since the plan was made.
    if (hasRevision(files)) return;
    await writer.makeDirectory(dirname(files.dataCopy), { mode: 0o700, owner });
    await writer.makeDirectory(dirname(files.secondCopy), { mode: 0o755, owner });
    if (!isInForce) await writer.write(files.notInForce, '', { mode: 0o644, owner });
    await writer.write(files.expanded, expanded, { mode: 0o600, owner });
    await writer.write(files.dataCopy, text, { mode: 0o600, owner });
    await writeSecondCopy(writer, site, files, text);
  };
  const text = `Keep the rules of ${source} in ${files.secondCopy}, until the cluster has a ruleset`;
  return { text, run: () => write(work) };
}

async function writeSecondCopy(
  writer: FileWriter,
  { machine: { owner } }: Site,
  { secondCopy }: BootFiles,
  text: string,
): Promise<void> {
  await writer.makeDirectory(dirname(secondCopy), { mode: 0o755, owner });
  await writer.write(secondCopy, text, { mode: 0o644, owner });
}

function confActions({ secondCopy }: BootFiles, conf: string): Action[] {
  if (includesFile(textOf(conf), secondCopy) && isReadableByAll(conf)) return [];
  const backup = unusedName(`${conf}.before-raftwall`);
  const text = `Replace ${conf} by an include of ${secondCopy}; backup: ${backup}`;
  return [{ text, run: () => write((it) => replaceConf(it, conf, backup, secondCopy)) }];
}

async function replaceConf(
  writer: FileWriter,
  conf: string,
  backup: string,
  copy: string,
): Promise<void> {
  const include = `include "${copy}"`;
  const lines = [
    '#!/usr/sbin/nft -f',
    '# The last confirmed rules of the cluster. Change them with `raftwall rules apply`.',
    include,
  ];
  const before = existsSync(conf) ? readFileSync(conf, 'utf8') : null;
  // The operator's lines beside the include of a copy stay.
  const anyCopy = /^[ \t]*include\s+"[^"]*\/(?:rules\/confirmed|boot\/rules)\.nft"/m;
  const after = anyCopy.test(before ?? '')
    ? before!.replace(anyCopy, () => include)
    : `${lines.join('\n')}\n`;
  // raftwalld reads it, to check that the include is there. The backup keeps the old mode.
  if (before !== null)
    await writer.write(backup, readFileSync(conf), { mode: statSync(conf).mode & 0o777 });
  await writer.write(conf, after, { mode: 0o755 });
}

function hasRevision({ dataCopy, secondCopy }: BootFiles): boolean {
  return [secondCopy, dataCopy].some((it) => textOf(it).startsWith(revisionHeader));
}

function isReadableByAll(file: string): boolean {
  return (statSync(file).mode & 0o004) !== 0;
}

/** Empty if the file does not exist. */
function textOf(file: string): string {
  return existsSync(file) ? readFileSync(file, 'utf8') : '';
}

function write(work: (writer: FileWriter) => Promise<void>): Promise<void> {
  return allOrNothing((undo) => work(new FileWriter(undo)));
}

function unusedName(name: string): string {
  let unused = name;
  for (let count = 2; existsSync(unused); count += 1) unused = `${name}.${count}`;
  return unused;
}
