import { writeFile } from 'node:fs/promises';
import { gzipSync } from 'node:zlib';
import type { MemberReport } from '@raftwall/admin-api/client';
import { thisHost } from '@raftwall/daemon/host-checks';
import { createTar } from 'nanotar';
import type { CommandContext, Run } from '../context.ts';
import { type DiagnosisOptions, diagnose } from '../doctor/diagnosis.ts';
import { CommandError } from '../errors.ts';
import { EXIT } from '../exit-codes.ts';
import { jsonText } from '../output/table.ts';
import { VERSION } from '../version.ts';

/** `bugreport`: one archive with a folder for each member. Without a daemon it has what this machine shows. */
export function bugreport(given: string | undefined, options: DiagnosisOptions): Run {
  return async (context) => {
    const { client, terminal, json, isOnThisMachine } = context;
    const file =
      given ?? `raftwall-bugreport-${new Date().toISOString().replace(/[-:]|\.\d+/g, '')}.tar.gz`;
    const reports = await client.bugReport().catch((error: Error): readonly MemberReport[] => {
      if (!isOnThisMachine) throw error;
      return [{ id: 'the cluster', files: {}, error: error.message }];
    });
    const missing = reports.flatMap(({ id, error }) =>
      error === null ? [] : `The report lacks ${id}: ${error}`,
    );
    const files = [
      ['summary.txt', [`raftwall ${VERSION}`, ...missing, ''].join('\n')],
      ...Object.entries(isOnThisMachine ? await localFiles(options, context) : {}),
      ...reports.flatMap(({ id, files: own }) =>
        Object.entries(own).map(([name, text]) => [`${safeName(id)}/${safeName(name)}`, text]),
      ),
    ];
    const archive = createTar(
      files.map(([name = '', text = '']) => ({
        name: `bugreport/${name}`,
        data: withoutQuotedSecrets(name, text),
      })),
      { attrs: { mode: '600', uid: 0, gid: 0 } },
    );
    await writeFile(file, gzipSync(archive), { mode: 0o600, flag: 'wx' }).catch((cause: Error) => {
      throw new CommandError(
        `${file} cannot be written: ${cause.message}`,
        'Give the name of a new file.',
        { cause },
      );
    });
    const members = reports.flatMap(({ id, error }) => (error === null ? id : []));
    const lines = [
      `Wrote ${file}, from ${members.join(', ') || 'this machine'}.`,
      ...missing,
      'It has no keys, tokens or passwords, but it shows your addresses and rules.',
    ];
    await terminal.out(json ? jsonText({ file, members, missing }) : `${lines.join('\n')}\n`);
    return EXIT.done;
  };
}

async function localFiles(
  options: DiagnosisOptions,
  { client }: CommandContext,
): Promise<Record<string, string>> {
  const findings = await diagnose(options, { host: thisHost, clientFor: () => client });
  const journal = await thisHost.output('journalctl', [
    '--no-pager',
    '-o',
    'short-iso-precise',
    '-n',
    '3000',
    '-u',
    'raftwalld',
  ]);
  return { 'doctor.json': JSON.stringify(findings, null, 2), 'journal.txt': journal ?? '' };
}

/** Release 0.3.0 quotes lines of keepalived.conf. The journal may still have them. */
export function withoutQuotedSecrets(name: string, text: string): string {
  const start = /(auth.?pass|unmatched quote in|the invalid loop)/;
  const rest = /\.jsonl?$/.test(name) ? /(?:[^"\\\n]|\\.)*/ : /.*/;
  return text.replace(new RegExp(start.source + rest.source, 'gi'), '$1 (hidden)');
}

function safeName(name: string): string {
  return name.replace(/^\.|[^\w.-]/g, '_');
}
