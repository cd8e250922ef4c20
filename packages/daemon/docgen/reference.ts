import { FILE_BYTES_MAX } from '../src/config/config-file.ts';
import { configFields } from '../src/config/draft.ts';
import type { Field } from '../src/config/field.ts';
import { ALIAS_VALUES_MAX } from '../src/config/yaml-document.ts';

const HEAD = `# Configuration of raftwalld

One YAML file, by default \`/etc/raftwall/raftwall.yaml\`. \`raftwalld --check --config FILE\` validates it: each error is one
line on stderr with the key, the problem, the allowed values and the place in the file, and the exit code is 78. Unknown keys are errors.
It also checks the files and paths that the configuration names, and warns of a listen address that this machine lacks. The file may have 1 MiB and 100,000 values.

| value | accepted forms |
|---|---|
| keys and fixed words | any letter case. Ids, names and paths are case-sensitive. |
| true or false | also \`yes\`, \`no\`, \`on\`, \`off\`, \`1\`, \`0\` |
| numbers | with or without quotes; \`1_000_000\`, \`0x10\` |
| milliseconds and seconds | a number in the key's unit, or with a unit: \`3000ms\`, \`3s\`, \`0.5 s\`, \`15m\`, \`15min\`, \`2h\`, \`1d\` |
| bytes | \`64MiB\` and \`64M\` are powers of 1024, \`64MB\` of 1000 |
| ids and names | numbers too, as typed: \`01\` is not \`1\` |
| lists | also one value, or values with commas and no brackets |
| IPv4 addresses | four decimal numbers without leading zeros |

The file is UTF-8 or UTF-16 with any line ends, and has at most ${FILE_BYTES_MAX} bytes. Its YAML aliases may expand to ${ALIAS_VALUES_MAX} values.
\`raftwall import\` writes \`FILL-IN\` where it lacks a value. The file is invalid until you have replaced each one.

\`systemctl reload raftwalld\` (SIGHUP) applies \`log.level\`, \`capture.filter\`, \`sets\`, \`rules.managed\`, \`comparison.ignore\`, \`backupAddresses\`, the tokens and the
certificates. With \`peers.secretFile\`, it also applies \`cluster.members\`, \`node.listen\` and a new address in \`api.listen\`.
It logs which other changed keys need a restart. A file with an error changes nothing.

This page is generated from the code (\`npm run docs\` in \`packages/daemon\`).
`;

const EXAMPLE = `## Example

\`\`\`yaml
cluster:
  name: edge
  members:
    - { id: fw1, address: "10.77.0.1:7650" }
    - { id: fw2, address: "10.77.0.2:7650" }
    - { id: fw3, address: "10.77.0.3:7650" }
  virtualAddresses: ["192.168.0.100", "192.168.1.100"]
node:
  id: fw1
peers:
  tls: { ca: /etc/raftwall/pki/ca.pem, cert: /etc/raftwall/pki/fw1.pem, key: /etc/raftwall/pki/fw1.key }
vrrp:
  instance: { group: G1 }
\`\`\`
`;

/** @returns The reference page of all keys, as Markdown. */
export function configReference(): string {
  const sections = Object.entries(configFields).map(([name, field]) => sectionText(name, field));
  return [HEAD, EXAMPLE, ...sections].join('\n');
}

/** The YAML of the page's example. */
export const EXAMPLE_CONFIG = EXAMPLE.split('```')[1]?.replace(/^yaml\n/, '') ?? '';

function sectionText(name: string, field: Field<unknown>): string {
  const need = field.required ? 'Required.' : 'Optional.';
  const rows = rowsOf(name, field.children ?? {});
  return [
    `## ${name}`,
    '',
    `${field.summary} ${need}`,
    '',
    '| key | meaning | allowed | default |',
    '|---|---|---|---|',
    ...rows,
    '',
  ].join('\n');
}

function rowsOf(prefix: string, fields: Readonly<Record<string, Field<unknown>>>): string[] {
  return Object.entries(fields).flatMap(([key, field]) => {
    const path = `${prefix}.${key}`;
    const isList = field.allowed.startsWith('a list');
    const below =
      field.children === null ? [] : rowsOf(isList ? `${path}[]` : path, field.children);
    const cells = [`\`${path}\``, field.summary, field.allowed, defaultOf(field)];
    return [`| ${cells.map(escapeCell).join(' | ')} |`, ...below];
  });
}

function defaultOf(field: Field<unknown>): string {
  if (field.required) return 'required';
  if (field.children !== null && field.defaultText === '{}') return '';
  return field.defaultText === null ? 'none' : `\`${field.defaultText}\``;
}

function escapeCell(text: string): string {
  return text.replaceAll('|', '\\|');
}
