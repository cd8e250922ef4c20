import { pluralText } from '@raftwall/admin-api/client';
import { type Finding, rowOf, type Severity } from '@raftwall/daemon/host-checks';
import { type Style, styled, type Terminal } from '../terminal.ts';

const styles: Readonly<Record<Severity, Style>> = {
  ok: 'good',
  skipped: 'dim',
  warning: 'warn',
  error: 'bad',
};
const order: readonly Severity[] = ['ok', 'skipped', 'warning', 'error'];
const indent = ' '.repeat(9);

/** The worst last, where a person looks first. @param least findings below this severity are only counted */
export function findingsText(
  findings: readonly Finding[],
  terminal: Pick<Terminal, 'isInteractive'>,
  least: Severity,
): string {
  const listed = order.slice(order.indexOf(least));
  const sorted = listed.flatMap((severity) => findings.filter((it) => it.severity === severity));
  const [right, skipped = 0, warnings = 0, errors = 0] = order.map(
    (severity) => findings.filter((it) => it.severity === severity).length,
  );
  const unchecked = skipped > 0 ? `${skipped} skipped, ` : '';
  const summary = `${pluralText(errors, 'error')}, ${pluralText(warnings, 'warning')}, ${unchecked}${right} passed\n`;
  return sorted.map((finding) => findingText(finding, terminal)).join('') + summary;
}

function findingText(finding: Finding, terminal: Pick<Terminal, 'isInteractive'>): string {
  const { check, code, severity, found, meaning, remedy } = finding;
  const head = `${styled(terminal, styles[severity], severity.padEnd(7))}  ${check}: ${found}${code ? ` [${code}]` : ''}\n`;
  if (code === undefined || code === 'change-in-progress') return head;
  const label = rowOf({ ...finding, code }).localCheck !== check ? 'cause:  ' : 'meaning:';
  return `${head}${indent}${label} ${meaning}\n${indent}remedy:  ${remedy}\n`;
}
