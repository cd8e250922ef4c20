import { readConfigText } from '../../config/config-file.ts';
import { offLoop } from '../../config/config-thread.ts';
import type { DaemonConfig } from '../../config/options.ts';
import { changedKeys } from '../../config/reload-plan.ts';
import { signatureOf } from '../../pki/certificate-watch.ts';

const keysNamedMax = 5;

/** Compares the configuration file with the running configuration. Comments and layout do not count. */
export class ConfigDrift {
  readonly #file: string;
  /** What `text` was made from. */
  #compared: { readonly signature: string; readonly running: DaemonConfig } | null = null;
  #text: string | null = null;
  #isChecking = false;

  readonly #inForce: (config: DaemonConfig) => Promise<DaemonConfig>;

  /** @param inForce adds the cluster settings */
  constructor(file: string, inForce = (config: DaemonConfig) => Promise.resolve(config)) {
    this.#inForce = inForce;
    this.#file = file;
  }

  /** The difference as of the last check; null if there is none. */
  get text(): string | null {
    return this.#text;
  }

  /** Reads the file only if it or the running configuration has changed. Never rejects. */
  async check(running: DaemonConfig): Promise<void> {
    if (this.#isChecking) return;
    this.#isChecking = true;
    const signature = await signatureOf([this.#file]);
    if (signature !== this.#compared?.signature || running !== this.#compared.running) {
      this.#text = await this.#compare(running);
      this.#compared = { signature, running };
    }
    this.#isChecking = false;
  }

  /** The errors themselves are not given: they may quote the file, and the text goes to all members. */
  async #compare(running: DaemonConfig): Promise<string | null> {
    const loaded = await readConfigText(this.#file)
      .then((text) => offLoop('parseConfig', text, this.#file))
      .then(({ config }) => this.#inForce(config))
      .catch(() => null);
    if (loaded === null) {
      return `${this.#file} is unreadable or has errors, so raftwalld would not start again`;
    }
    const keys = changedKeys(running, loaded);
    if (keys.length === 0) return null;
    const more = keys.length > keysNamedMax ? ` and ${keys.length - keysNamedMax} more keys` : '';
    return `${this.#file} differs from the running configuration in ${keys.slice(0, keysNamedMax).join(', ')}${more}`;
  }
}
