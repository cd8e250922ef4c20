import { createPublicKey, type KeyObject, sign, verify, type X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { certificatesIn } from '../config/certificate-terms.ts';
import {
  issueCa,
  issueNode,
  keyIn,
  newKey,
  type PkiFiles,
  readCaKey,
  readSigner,
} from '../setup/certificates.ts';
import { replaceFile } from '../setup/replace-file.ts';

export interface RepairOptions {
  readonly id: string;
  readonly cluster: string;
  readonly files: PkiFiles;
}

/** A file as it was found. The text of a missing one is empty. */
interface Found {
  readonly path: string;
  readonly text: string;
}

const commonNameLengthMax = 64;

/**
 * Rebuilds the CA's certificate and the node's key and certificate from the CA's key, where they are missing or damaged.
 * @param report Receives a message for each rebuilt file.
 * @throws {Error} If the CA's key cannot be used, or the paths are mixed up.
 */
export async function repairPki(
  { id, cluster, files }: RepairOptions,
  addresses: readonly string[],
  report: (message: string) => void,
): Promise<void> {
  const issuer = createPublicKey(await readCaKey(files.caKey));
  const [ca, cert, key] = await Promise.all([find(files.ca), find(files.cert), find(files.key)]);
  const [own] = certificatesIn(cert.text);
  if (isCaDamaged(certificatesIn(ca.text), issuer)) {
    if (own?.verify(issuer) === false) {
      throw new Error(
        `${files.caKey} did not sign ${cert.path}. Copy ${ca.path} from another member.`,
      );
    }
    const name = /^CN=([^\n]+)$/.exec(own?.issuer ?? `CN=raftwall cluster ${cluster}`)?.[1];
    if (name === undefined) throw new Error(`Copy ${ca.path} from another member.`);
    refuseIf(/PRIVATE KEY/.test(ca.text), ca);
    report(
      await rebuild(ca, await issueCa(name.slice(0, commonNameLengthMax), files.caKey), 0o644),
    );
  }
  if (own !== undefined && signs(key.text, own)) return;
  await readSigner(files);
  refuseIf(own?.ca === true || /PRIVATE KEY/.test(cert.text), cert);
  refuseIf(key.path === files.caKey || /CERTIFICATE|ENCRYPTED/.test(key.text), key);
  if (!signs(key.text)) report(await rebuild(key, newKey(), 0o600));
  const toMsMin = own?.verify(issuer) ? Date.parse(own.validTo) : 0;
  report(await rebuild(cert, await issueNode(files, id, addresses, toMsMin), 0o644));
}

/** An intact certificate of another CA is no damage: an operator is replacing the CA. */
function isCaDamaged(bundle: readonly X509Certificate[], issuer: KeyObject): boolean {
  return !bundle.some((it) => succeeds(() => it.verify(issuer) || it.verify(it.publicKey)));
}

/** Whether a signature by this key is valid, for the certificate if there is one. A key with a flipped bit may still parse. */
function signs(pem: string, certificate?: X509Certificate): boolean {
  const [key, data] = [keyIn(pem), Buffer.from('raftwall')];
  if (key === null) return false;
  return succeeds(() => verify(null, data, certificate?.publicKey ?? key, sign(null, data, key)));
}

function succeeds(check: () => boolean): boolean {
  try {
    return check();
  } catch {
    return false;
  }
}

/** A wrong path in the configuration must not cost the file that it names. */
function refuseIf(isOtherKind: boolean, { path }: Found): void {
  if (isOtherKind)
    throw new Error(`${path} is another kind of file. Check the paths in peers.tls.`);
}

async function find(path: string): Promise<Found> {
  const text = await readFile(path, 'latin1').catch((error: NodeJS.ErrnoException) =>
    error.code === 'ENOENT' ? '' : Promise.reject(error),
  );
  return { path, text };
}

/** @returns The message for the log. */
async function rebuild({ path, text }: Found, content: string, mode: number): Promise<string> {
  if ((await find(path)).text !== text) throw new Error(`Another program is writing ${path}.`);
  if (text !== '') await replaceFile(`${path}.old`, Buffer.from(text, 'latin1'));
  await replaceFile(path, content, { mode });
  if (text === '') return `Rebuilt ${path}: it was missing or empty.`;
  return `Rebuilt ${path}: it was damaged or did not match the key. A copy is in ${path}.old.`;
}
