import { spawnSync } from 'node:child_process';
import { createDaemonProgram } from '@raftwall/daemon';
import { describe, expect, it } from 'vitest';
import { configReference } from '../../../daemon/docgen/reference.ts';
import { manPages } from '../../docgen/man/pages.ts';
import { ManPage } from '../../docgen/man/roff.ts';
import { createProgram } from '../../src/program.ts';
import { commandsBelow } from '../../src/program-tree.ts';

const all = manPages(createDaemonProgram());
const pages = Object.entries(all);

/** A page as man(1) shows it, in lines without an end. */
function shown(text: string): string {
  const { stdout, stderr, status } = spawnSync(
    'groff',
    // -ww: whatever groff may complain about; lintian asks the same.
    ['-man', '-Tascii', '-P-cbou', '-ww', '-rLL=400n'],
    { input: text, encoding: 'utf8' },
  );
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
  return stdout;
}

describe.each(pages)('%s', (name, text) => {
  it('is a manual page without a fault, with a name that makewhatis finds', () => {
    const lines = shown(text).split('\n');
    const program = name.replace(/\.8$/, '');
    expect(lines[0]).toMatch(new RegExp(`^${program.toUpperCase()}\\(8\\)`));
    expect(lines[lines.indexOf('NAME') + 1]).toMatch(new RegExp(`^ +${program} - \\w`));
  });
});

it('raftwall.8 has every command and every option', () => {
  const text = shown(all['raftwall.8']!);
  for (const command of commandsBelow(createProgram(() => {}))) {
    expect(text).toContain(command.name());
    for (const { flags } of command.options) expect(text).toContain(flags);
  }
  expect(text).toContain('-s [topic]');
});

it('what looks like a macro or an escape is text', () => {
  const page = new ManPage('x', 8).section('A "b"').paragraph(".TH 'is' a\\fB-c");
  expect(shown(page.toString())).toMatch(/^A "B"\n +\.TH 'is' a\\fB-c$/m);
  expect(shown(new ManPage('x', 8).paragraph("'tis").toString())).toContain("'tis");
});

it('SIGHUP applies the same keys in raftwalld.8 as in the reference', () => {
  const [, list = ''] = /\(SIGHUP\) applies (.*), the tokens/.exec(configReference()) ?? [];
  expect(shown(all['raftwalld.8']!)).toContain(`applies ${list.replaceAll('`', '')}, the tokens`);
});
