import { statSync } from 'node:fs';
import { readTextFile } from '@raftwall/daemon/config';
import { CommandError } from '../errors.ts';

const fileBytesMax = 4096;
const lengthMin = 32;
/** A random text of 32 hex digits has fewer once in 10 million times. */
const charactersMin = 8;
/** In a random text, hardly a group of three characters occurs twice. */
const distinctGroupsMin = 24;

/** The secret, without the white space around it. @throws {CommandError} If the file is open to others, or the secret is weak. */
export async function readSecret(file: string): Promise<string> {
  const create = `Create a secret with (umask 077; openssl rand -hex 32 >${file}), and copy it to every member.`;
  const found = statSync(file, { throwIfNoEntry: false });
  if (!found?.isFile()) throw new CommandError(`peers.secretFile: ${file} is not a file`, create);
  if ((found.mode & 0o077) !== 0) {
    throw new CommandError(
      `${file} has the mode 0${(found.mode & 0o777).toString(8)}, so other users have access to the secret`,
      `Run chmod 600 ${file}. If someone may have read it, replace the secret.`,
    );
  }
  if (found.uid !== 0 && found.uid !== process.getuid?.())
    throw new CommandError(`${file} belongs to another user`, `Run chown root ${file}.`);
  const text = await readTextFile(file, fileBytesMax).catch((cause: Error) => {
    throw new CommandError(`peers.secretFile: ${cause.message}`, create, { cause });
  });
  const weakness = weaknessOf(text.trim());
  if (weakness !== null) throw new CommandError(`the secret in ${file} ${weakness}`, create);
  return text.trim();
}

function weaknessOf(secret: string): string | null {
  if (/[\p{Cc}\ufffd]/u.test(secret)) return 'is not one line of text';
  if (secret.length < lengthMin)
    return `is too weak: it has ${secret.length} characters, and needs at least ${lengthMin}`;
  // By their steps, "abcdef" repeats itself as "aaaaaa" does.
  const steps = [...secret.slice(1)].map((it, at) => it.charCodeAt(0) - secret.charCodeAt(at));
  const groups = steps.slice(2).map((_, at) => steps.slice(at, at + 3).join());
  const isRegular =
    new Set(secret).size < charactersMin || new Set(groups).size < distinctGroupsMin;
  return isRegular ? 'is too weak: it follows a pattern' : null;
}
