import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';

const packages = join(import.meta.dirname, '../../..');
const subjects = ['host', 'config', 'kernel', 'keepalived', 'ruleset'];
const doctor = ['cli/src/doctor', ...subjects.map((it) => `daemon/src/health/${it}`)];
const files = [
  ...doctor.flatMap((folder) =>
    readdirSync(join(packages, folder)).map((name) => `${folder}/${name}`),
  ),
  'replicator/src/views/reasons.ts',
  'daemon/src/runtime/failure-text.ts',
  'daemon/src/config/certificate-terms.ts',
  'daemon/src/offline/command.ts',
];

const readOnly =
  /raftwall (status|doctor|explain|nat-rules(?=`)|verify(?! --))|raftwalld --check|systemctl (status|or)\b/g;
const command =
  /\b(raftwall (?!that\b)[a-z]|systemctl |sysctl -w|modprobe |timedatectl |chmod |chown |restorecon |semanage )/;
/** `KEY: VALUE` of raftwall.yaml, or a keyword of keepalived.conf to set, add or remove. */
const line =
  /\w\.\w+: \S|\b(set|add|remove) ([a-z]+_\w+|weight|state|user|nopreempt|reverse)\b|: vrrp_/i;

/** Whether a remedy has a command that changes something, or a configuration line. */
export function isApplicable(remedy: string): boolean {
  return command.test(remedy.replace(readOnly, '')) || line.test(remedy);
}

/** The remedies of `doctor`, the coverage, the start and the recovery, from their source. Each variable reads `0`. */
export function remediesInSource(): readonly string[] {
  return files.flatMap((file) => {
    const source = ts.createSourceFile(
      file,
      readFileSync(join(packages, file), 'utf8'),
      ts.ScriptTarget.Latest,
    );
    const constants = source.statements
      .filter(ts.isVariableStatement)
      .flatMap((it) => it.declarationList.declarations);
    const textOf = (node: ts.Node | undefined): string | null => {
      if (node === undefined) return null;
      if (ts.isStringLiteralLike(node)) return node.text;
      if (ts.isIdentifier(node))
        return textOf(constants.find((it) => it.name.getText(source) === node.text)?.initializer);
      if (!ts.isTemplateExpression(node)) return null;
      return node.templateSpans.reduce(
        (text, it) => text + (textOf(it.expression) ?? '0') + it.literal.text,
        node.head.text,
      );
    };
    const found: string[] = [];
    const visit = (node: ts.Node, isRemedy: boolean): void => {
      const text = textOf(node);
      if (isRemedy && text !== null) found.push(text);
      const name = (node as ts.NamedDeclaration).name?.getText(source) ?? '';
      if (text === null) node.forEachChild((it) => visit(it, isRemedy || /remed/i.test(name)));
    };
    visit(source, file.includes('offline'));
    return found;
  });
}
