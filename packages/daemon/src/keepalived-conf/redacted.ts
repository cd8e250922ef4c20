import type { Statement } from './statements.ts';

const secretKeyword = /pass|secret|key|token|^(?:path|digest|email|smtp_helo_name)$/;
const commandKeyword = /script$|^notify|^quorum_(?:up|down)$|^misc_path$/;

/** The statements as keepalived reads them: without comments and parameters, passwords, and the arguments of scripts. */
export function redactedText(statements: readonly Statement[], indent = ''): string {
  return statements
    .map(({ keyword, words, body }) => {
      const [program = '', ...rest] = words.join(' ').split(/\s+/);
      const command =
        commandKeyword.test(keyword) && rest.length > 0 ? [program, '(hidden)'] : words;
      const line =
        indent + [keyword, ...(secretKeyword.test(keyword) ? ['(hidden)'] : command)].join(' ');
      return body.length === 0
        ? `${line}\n`
        : `${line} {\n${redactedText(body, `${indent}  `)}${indent}}\n`;
    })
    .join('');
}
