import type { ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import { plan } from '../address-plan.ts';
import { LabError } from '../errors.ts';
import type { Namespace } from '../namespace.ts';
import type { ArrivalOutcome, ArrivalTarget } from './arrival.ts';
import { endProcess, startNode, startServer } from './host-process.ts';

/** Where the connections go, and how fast they open. */
export interface ArrivalsOptions {
  /** They take turns. Default: host B, at `plan.arrivalsPort`. */
  readonly targets?: readonly ArrivalTarget[];
  /** Default 20. */
  readonly perSecond?: number;
}

/** All connections together. */
export interface ArrivalsReport {
  /** As the client saw it. */
  readonly established: number;
  /** When each of them opened. */
  readonly establishedAtMs: readonly number[];
  /** Established, and later reset, closed or silent. */
  readonly dead: readonly ArrivalOutcome[];
  /** Refused, or not established within 5 s. */
  readonly neverOpened: number;
  /** Those connections. */
  readonly unopened: readonly ArrivalOutcome[];
}

/** TCP connections that keep opening and all stay open. Both ends of each send twice a second. */
export class Arrivals {
  readonly #server: ChildProcess;
  readonly #client: ChildProcess;
  readonly #lines: AsyncIterator<string>;

  private constructor(server: ChildProcess, client: ChildProcess) {
    this.#server = server;
    this.#client = client;
    this.#lines = createInterface({ input: client.stdout! })[Symbol.asyncIterator]();
  }

  /** Returns when a connection to each target works. @throws {LabError} If one does not. */
  static async start(
    hosts: { readonly a: Namespace; readonly b: Namespace },
    options: ArrivalsOptions = {},
  ): Promise<Arrivals> {
    const { targets = [{ host: plan.hostB, port: plan.arrivalsPort }], perSecond = 20 } = options;
    const ports = new Set(targets.map(({ port }) => port));
    const server = await startServer(hosts.b, 'arrivals-server', [...ports]);
    const client = startNode(hosts.a, 'arrivals-client', [JSON.stringify({ targets, perSecond })]);
    const arrivals = new Arrivals(server, client);
    const failed = (await arrivals.#outcomes()).find(({ failure }) => failure !== null);
    if (failed === undefined) return arrivals;
    await arrivals.close();
    throw new LabError(
      'LAB_COMMAND_FAILED',
      `connection to port ${failed.port}: ${failed.failure}`,
    );
  }

  /** Opens a last connection to each target, and probes all. One without an answer in `timeoutMs` is dead. Call it once. */
  async settle(timeoutMs = 15_000): Promise<ArrivalsReport> {
    this.#client.stdin!.write(`${timeoutMs}\n`);
    const all = await this.#outcomes();
    const established = all.filter(({ establishedAtMs }) => establishedAtMs !== null);
    return {
      established: established.length,
      establishedAtMs: all.flatMap((it) => it.establishedAtMs ?? []),
      dead: established.filter(({ failure }) => failure !== null),
      neverOpened: all.length - established.length,
      unopened: all.filter(({ establishedAtMs }) => establishedAtMs === null),
    };
  }

  async close(): Promise<void> {
    await Promise.all([endProcess(this.#client), endProcess(this.#server)]);
  }

  async #outcomes(): Promise<readonly ArrivalOutcome[]> {
    const { value, done } = await this.#lines.next();
    if (done === true) throw new LabError('LAB_PROCESS_ENDED', 'arrivals-client exited');
    return JSON.parse(value) as ArrivalOutcome[];
  }
}
