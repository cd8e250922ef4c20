// The steps that make a firewall boot with the cluster's confirmed rules.
import { existsSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { confirmedRulesFile, includesFile, nftablesConfs } from '@raftwall/daemon/config';
import { FileWriter } from '../setup/file-changes.ts';
import { allOrNothing } from '../setup/undo.ts';
import type { Action, Site } from './site.ts';

const rootRights = { mode: 0o644 };

/** None without `rules.managed`. No step loads or removes a rule. */
export async function bootRulesActions(site: Site): Promise<readonly Action[]> {
  const { config, machine, services } = site;
  if (!config.rules?.managed || config.node.witness || !config.kernel.apply) return [];
  const confs = nftablesConfs(join(machine.root, 'etc'));
  const conf = confs.find((it) => existsSync(it)) ?? confs[0]!;
  const confirmed = confirmedRulesFile(machine.dataDir);
  const text = existsSync(conf) ? readFileSync(conf, 'utf8') : '';
  const isEnabled = (await services?.isEnabled('nftables')) ?? true;
  const dropIn = join(machine.root, 'etc/systemd/system/nftables.service.d/raftwall.conf');
  const actions: Action[] = [];
  if (!existsSync(dropIn))
    actions.push({
      text: `Write ${dropIn}, so that nftables.service waits for the data directory`,
      run: () => write((it) => it.write(dropIn, dropInText(machine.dataDir), rootRights)),
    });
  // A file that nftables.service has not loaded so far must not come into force.
  const first = isEnabled && !includesFile(text, confirmed) ? text : '';
  if (!existsSync(confirmed))
    actions.push({
      text: `Create ${confirmed}, with the rules that this firewall boots with now`,
      run: () => write((it) => createConfirmed(it, site, first)),
    });
  if (!includesFile(text, confirmed)) {
    const backup = unusedName(`${conf}.before-raftwall`);
    actions.push({
      text: `Replace ${conf} by an include of that file; backup: ${backup}`,
      run: () => write((it) => replaceConf(it, conf, backup, confirmed)),
    });
  }
  if (!isEnabled)
    actions.push({ text: 'Enable nftables', run: () => services!.run('enable', 'nftables') });
  return actions;
}

function write(work: (writer: FileWriter) => Promise<void>): Promise<void> {
  return allOrNothing((undo) => work(new FileWriter(undo)));
}

function dropInText(dataDir: string): string {
  return `# Written by raftwall up.\n[Unit]\nRequiresMountsFor=${dataDir}\n`;
}

/** raftwalld may have got the cluster's ruleset since the plan was made. */
async function createConfirmed(writer: FileWriter, { machine }: Site, text: string): Promise<void> {
  const { owner, dataDir } = machine;
  const file = confirmedRulesFile(dataDir);
  await writer.makeDirectory(dirname(file), { mode: 0o700, owner });
  if (!existsSync(file)) await writer.write(file, text, { mode: 0o600, owner });
}

async function replaceConf(
  writer: FileWriter,
  conf: string,
  backup: string,
  confirmed: string,
): Promise<void> {
  const lines = [
    '#!/usr/sbin/nft -f',
    '# The last confirmed rules of the cluster. Change them with `raftwall rules apply`.',
    `include "${confirmed}"`,
  ];
  const before = existsSync(conf) ? readFileSync(conf) : null;
  // raftwalld reads it, to check that the include is there. The backup keeps the old mode.
  if (before !== null) await writer.write(backup, before, { mode: statSync(conf).mode & 0o777 });
  await writer.write(conf, `${lines.join('\n')}\n`, { mode: 0o755 });
}

function unusedName(name: string): string {
  let unused = name;
  for (let count = 2; existsSync(unused); count += 1) unused = `${name}.${count}`;
  return unused;
}
