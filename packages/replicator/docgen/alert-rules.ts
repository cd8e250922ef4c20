import { problemKinds } from '../src/health/registry/problems.ts';
import { type AlertKind, alertKinds } from './alert-kinds.ts';

const marker =
  '  # The rest is generated from the health registry by `npm run docs -w @raftwall/replicator`.';

/** The text of deploy/prometheus/raftwall-alerts.yml, with its last group generated again. */
export function withProblemAlerts(file: string): string {
  const [written = ''] = file.split(marker);
  const rules = Object.entries(alertKinds).flatMap(([name, kind]) => ruleLines(name, kind));
  const group = ['  - name: raftwall-problems', '    rules:', ...rules.map((it) => `      ${it}`)];
  return `${written}${marker}\n${group.join('\n')}\n`;
}

function ruleLines(name: string, kind: AlertKind): string[] {
  return [
    `- alert: ${name}`,
    `  expr: ${quoted(kind.expression(selectorOf(name)))}`,
    ...(kind.for === undefined ? [] : [`  for: ${kind.for}`]),
    '  labels:',
    `    severity: ${quoted(kind.severity)}`,
    '  annotations:',
    `    summary: ${quoted(kind.summary)}`,
    `    description: ${quoted(kind.description)}`,
    `    runbook: ${kind.runbook ?? `docs/operations/runbook.md#${name.toLowerCase()}`}`,
  ];
}

/** `RaftwallProblem` excludes codes, so that it also has those of a newer release. */
function selectorOf(name: string): string {
  const isRest = name === 'RaftwallProblem';
  const codes = Object.entries(problemKinds)
    .filter(([, { alert }]) => (isRest ? alert !== undefined : alert === name))
    .map(([code]) => code);
  return `raftwall_problem{code${isRest ? '!~' : '=~'}"${codes.join('|')}"}`;
}

function quoted(text: string): string {
  return text.includes('"') ? `'${text.replaceAll("'", "''")}'` : JSON.stringify(text);
}
