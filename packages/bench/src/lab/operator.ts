import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { fileURLToPath } from 'node:url';
import { CommandFailedError, type Firewall } from '@raftwall/lab';
import { secondsOf } from '../load/stopwatch.ts';

const program = fileURLToPath(new URL('../../../cli/bin/raftwall', import.meta.url));
const timeoutMs = 120_000;

interface Result {
  readonly ms: number;
  /** A command that is refused may be quicker than one that works. */
  readonly failure: string | null;
}

/** Runs the work of one command or request. */
type Around = (title: string, work: () => Promise<void>) => Promise<void>;

/** Runs commands and requests on one firewall, and notes how long each takes. */
export class Operator {
  /** By the command's words, with FILE for a path, or by the route. */
  readonly results = new Map<string, Result>();
  readonly #firewall: Firewall;
  readonly #around: Around;

  constructor(firewall: Firewall, around: Around = (_, work) => work()) {
    this.#firewall = firewall;
    this.#around = around;
  }

  get totalMs(): number {
    return [...this.results.values()].reduce((sum, { ms }) => sum + ms, 0);
  }

  cell(title: string): string {
    const { ms, failure } = this.results.get(title)!;
    return `${Math.round(ms)}${failure === null ? '' : ` (${failure})`}`;
  }

  /** @param lines the arguments of `raftwall`, separated by spaces */
  async run(...lines: readonly string[]): Promise<void> {
    for (const line of lines)
      await this.#time(line.replace(/\/\S+/g, 'FILE'), () => this.#command(line.split(' ')));
  }

  async get(...paths: readonly string[]): Promise<void> {
    for (const path of paths) await this.#time(`GET ${path}`, () => this.#request(path));
  }

  #time(title: string, work: () => Promise<string | null>): Promise<void> {
    return this.#around(title, async () => {
      let failure: string | null = null;
      const seconds = await secondsOf(async () => {
        failure = await work();
      });
      this.results.set(title, { ms: 1_000 * seconds, failure });
    });
  }

  async #command(args: readonly string[]): Promise<string | null> {
    const { namespace, raftwall } = this.#firewall;
    try {
      await namespace.exec(program, ['--socket', raftwall.socket, ...args], { timeoutMs });
      return null;
    } catch (error) {
      if (!(error instanceof CommandFailedError)) throw error;
      console.error(`  ${error.message.slice(0, 400)}\n${error.stdout.slice(-1_000)}`);
      return `exit ${error.exitCode}`;
    }
  }

  async #request(path: string): Promise<string | null> {
    const request = get({ socketPath: this.#firewall.raftwall.socket, path });
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    await once(response.resume(), 'end');
    return response.statusCode === 200 ? null : `status ${response.statusCode}`;
  }
}
