import { existsSync } from 'node:fs';
import { access, chmod, mkdir, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { openssl } from '@raftwall/daemon/setup';
import { CommandError, UsageError } from './errors.ts';

const dayMs = 86_400_000;

const NEW_KEY = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes'];

const NEXT =
  'Check that openssl(1) is installed, and that the directory was made by raftwall pki create.';

/** Paths of what was made. */
export interface PemFiles {
  readonly certificate: string;
  readonly key: string;
}

/** The authority of one cluster and the certificates of its members, in one directory of mode 0700; made by openssl(1). */
export class ClusterPki {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /**
   * Makes the authority. Its key signs members: keep it off the firewalls.
   * @param days How long it is valid.
   * @throws {CommandError} If there is one already, or openssl fails.
   */
  async create(cluster: string, days: number): Promise<PemFiles> {
    checkName(cluster);
    await makeDirectory(this.#directory);
    const files = await this.#newFiles('ca');
    await this.#openssl(
      ...['req', '-x509', ...NEW_KEY, '-keyout', files.key, '-out', files.certificate],
      ...['-subj', `/CN=raftwall cluster ${cluster}`, '-days', String(days)],
      ...['-addext', 'keyUsage=critical,keyCertSign,cRLSign'],
    );
    await chmod(files.key, 0o600);
    return files;
  }

  /**
   * Makes key and certificate of a member; its id is the name that the other members demand.
   * @param days How long it is valid, at most as long as the authority.
   * @throws {CommandError} If the member has one already, there is no authority or it ends within a day, or openssl fails.
   */
  async issue(id: string, days: number): Promise<PemFiles> {
    checkName(id);
    if (id === 'ca') throw new UsageError('the name ca is reserved for the CA');
    const files = await this.#newFiles(id);
    const request = this.#file(`${id}.csr`);
    const extensions = this.#file(`${id}.ext`);
    try {
      await writeFile(
        extensions,
        `subjectAltName=DNS:${id}\nbasicConstraints=critical,CA:FALSE\nextendedKeyUsage=serverAuth,clientAuth\n`,
      );
      await this.#openssl(
        ...['req', ...NEW_KEY, '-keyout', files.key, '-out', request, '-subj', `/CN=${id}`],
      );
      await chmod(files.key, 0o600);
      const daysMax = await this.#daysLeft();
      await this.#openssl(
        ...[
          'x509',
          '-req',
          '-in',
          request,
          '-CA',
          this.#file('ca.pem'),
          '-CAkey',
          this.#file('ca.key'),
        ],
        ...[
          '-CAcreateserial',
          '-days',
          String(Math.min(days, daysMax)),
          '-extfile',
          extensions,
          '-out',
          files.certificate,
        ],
      );
    } catch (error) {
      // Half a pair would keep the next attempt from being made.
      for (const file of Object.values(files)) await rm(file, { force: true });
      throw error;
    } finally {
      await rm(request, { force: true });
      await rm(extensions, { force: true });
    }
    return files;
  }

  /** Whole days until the authority ends, and with it whatever it has signed. */
  async #daysLeft(): Promise<number> {
    const file = this.#file('ca.pem');
    const end = await this.#openssl('x509', '-in', file, '-noout', '-enddate');
    const days = Math.floor((Date.parse(end.replace('notAfter=', '')) - Date.now()) / dayMs);
    if (days >= 1) return days;
    const what = `the CA (${file}) has expired, or expires within a day`;
    throw new CommandError(what, 'Create a new CA in another directory with raftwall pki create.');
  }

  /** Nothing is written over: a lost key cannot be had again. */
  async #newFiles(name: string): Promise<PemFiles> {
    const files = { certificate: this.#file(`${name}.pem`), key: this.#file(`${name}.key`) };
    for (const file of Object.values(files)) {
      const exists = await access(file).then(
        () => true,
        () => false,
      );
      if (exists) throw new CommandError(`${file} exists`, 'Move it away to create a new one.');
    }
    return files;
  }

  #file(name: string): string {
    return join(this.#directory, name);
  }

  /** @returns what it prints */
  #openssl(...args: string[]): Promise<string> {
    return openssl(args).catch((cause: Error) => {
      throw new CommandError(cause.message, NEXT, { cause });
    });
  }
}

/** Node's recursive mkdir never returns for a path in /proc. */
async function makeDirectory(path: string): Promise<void> {
  if (!existsSync(dirname(path))) await makeDirectory(dirname(path));
  if (!existsSync(path)) await mkdir(path, 0o700);
}

/** Names stand in file names and in certificates. @throws {UsageError} */
function checkName(name: string): void {
  if (/^[A-Za-z0-9][A-Za-z0-9-]{0,62}$/.test(name)) return;
  throw new UsageError(`${name} is not a valid name: use up to 63 letters, digits and -`);
}
