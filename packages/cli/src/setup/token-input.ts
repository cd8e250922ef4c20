import { parseJoinToken } from '@raftwall/daemon/setup';
import { readLine, withoutEcho } from '../questions.ts';

const linesMax = 10;

/** A terminal or a chat may break the line, or add quotes and invisible characters. */
export function cleanToken(pasted: string): string {
  return pasted.replace(/[\s\p{Cf}\p{Quotation_Mark}`]/gu, '');
}

/**
 * Reads a join token from standard input. It also reads the further lines of a broken token, which a shell would run and save in
 * its history.
 * @returns Empty if no token is given.
 */
export function askForToken(question: string, write: (text: string) => void): Promise<string> {
  const ask = async (text: string): Promise<string> => {
    if (process.stdin.isTTY) write(text);
    return cleanToken(await readLine());
  };
  return withoutEcho(async () => {
    let token = await ask(question);
    for (let lines = 1; lines < linesMax && isIncomplete(token); lines += 1) {
      const rest = await ask('The token is not complete. Paste the rest, or press Enter: ');
      if (rest === '') break;
      token += rest;
    }
    return token;
  });
}

function isIncomplete(token: string): boolean {
  return token.startsWith('rw1.') && parseJoinToken(token) === null;
}
