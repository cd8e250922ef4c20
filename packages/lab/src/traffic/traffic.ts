import type { ChildProcess } from 'node:child_process';
import { createInterface, type Interface } from 'node:readline';
import { plan } from '../address-plan.ts';
import { LabError } from '../errors.ts';
import type { Namespace } from '../namespace.ts';
import { endProcess, startNode, startServer } from './host-process.ts';
import type {
  OpeningsReport,
  TrafficAnswer,
  TrafficCommand,
  TrafficReport,
  VisitsReport,
} from './protocol.ts';

/** How many sessions go where. */
export interface TrafficOptions {
  /** Default 200. */
  readonly sessions?: number;
  /** Default: B's own address. */
  readonly host?: string;
  /** Default: that of the echo server. */
  readonly port?: number;
  /** Port of the echo server. Default: that of the plan. */
  readonly echoPort?: number;
  /** How often each session sends, in milliseconds. Default 100. */
  readonly intervalMs?: number;
  /** The sessions open evenly over this time. Default 0: all at once. */
  readonly openingMs?: number;
}

/** TCP sessions from host A through the firewalls to an echo server on host B. */
export class Traffic {
  readonly sessions: number;
  readonly #address: { readonly host: string; readonly port: number };
  readonly #server: ChildProcess;
  readonly #client: ChildProcess;
  readonly #answers: AsyncIterator<string>;

  private constructor(parts: {
    sessions: number;
    address: { readonly host: string; readonly port: number };
    server: ChildProcess;
    client: ChildProcess;
    lines: Interface;
  }) {
    this.sessions = parts.sessions;
    this.#address = parts.address;
    this.#server = parts.server;
    this.#client = parts.client;
    this.#answers = parts.lines[Symbol.asyncIterator]();
  }

  /** Opens the sessions; each is established when it returns.
   * @throws {LabError} If one cannot be opened. */
  static async open(
    hosts: { readonly a: Namespace; readonly b: Namespace },
    options: TrafficOptions = {},
  ): Promise<Traffic> {
    const { sessions = 200, host = plan.hostB, intervalMs = 100, openingMs = 0 } = options;
    const { echoPort = plan.echoPort, port = echoPort } = options;
    const server = await startServer(hosts.b, 'echo-server', [echoPort]);
    const client = startNode(hosts.a, 'echo-client', []);
    const lines = createInterface({ input: client.stdout! });
    const traffic = new Traffic({ sessions, address: { host, port }, server, client, lines });
    await traffic.#command({ verb: 'open', host, port, sessions, intervalMs, openingMs });
    return traffic;
  }

  /** From here on survival and gaps count. Call it when the fault has just happened: what was sent
   * before it could still come back would prove nothing. */
  async mark(): Promise<void> {
    await this.#command({ verb: 'mark' });
  }

  /** Waits until each session has survived or failed, at most `timeoutMs`. */
  async settle(timeoutMs = 30_000): Promise<TrafficReport> {
    return this.#report({ verb: 'settle', timeoutMs });
  }

  /** @throws {LabError} Unless every session gets an answer to what it sends from now on. */
  async assertSurvival(timeoutMs?: number): Promise<void> {
    await this.mark();
    assertAllSurvived(await this.settle(timeoutMs));
  }

  report(): Promise<TrafficReport> {
    return this.#report({ verb: 'report' });
  }

  /** Short sessions come and go, so many a second, until {@link leave}. */
  async visit(perSecond: number): Promise<void> {
    await this.#command({ verb: 'visit', ...this.#address, perSecond });
  }

  /** No more of them begin, and those that are open end. */
  async leave(): Promise<VisitsReport> {
    const answer = await this.#command({ verb: 'leave' });
    if ('visits' in answer) return answer.visits;
    throw new LabError('LAB_COMMAND_FAILED', `traffic client: no visits but ${answer.verb}`);
  }

  /** Further connections open, so many a second, and stay idle until {@link probe}. */
  async openIdle(perSecond: number, count = 20_000): Promise<void> {
    await this.#command({ verb: 'open-idle', ...this.#address, perSecond, count });
  }

  /** No more of them open, and those that are not established yet are given up. */
  async stopOpening(): Promise<void> {
    await this.#command({ verb: 'stop-opening' });
  }

  /** Uses each of them once, and closes it. Those that are left count as dead when none has answered for `silenceMs`. */
  async probe(silenceMs = 5_000): Promise<OpeningsReport> {
    const answer = await this.#command({ verb: 'probe', silenceMs });
    if ('openings' in answer) return answer.openings;
    throw new LabError('LAB_COMMAND_FAILED', `traffic client: no openings but ${answer.verb}`);
  }

  /** Closes the sessions in order and ends both sides. */
  async close(): Promise<void> {
    await this.#command({ verb: 'close' });
    await Promise.all([endProcess(this.#client), endProcess(this.#server)]);
  }

  async #report(command: TrafficCommand): Promise<TrafficReport> {
    const answer = await this.#command(command);
    if ('report' in answer) return answer.report;
    throw new LabError('LAB_COMMAND_FAILED', `traffic client: no report but ${answer.verb}`);
  }

  async #command(command: TrafficCommand): Promise<TrafficAnswer> {
    this.#client.stdin!.write(`${JSON.stringify(command)}\n`);
    const { value, done } = await this.#answers.next();
    if (done === true) throw new LabError('LAB_PROCESS_ENDED', 'the traffic client ended');
    const answer = JSON.parse(value) as TrafficAnswer;
    if (answer.verb === 'error') {
      throw new LabError('LAB_COMMAND_FAILED', `traffic client: ${answer.message}`);
    }
    return answer;
  }
}

/** @throws {LabError} If a session has failed or is silent, or if there is none. */
export function assertAllSurvived({ sessions, survived, silent, faults }: TrafficReport): void {
  if (sessions > 0 && survived === sessions) return;
  throw new LabError(
    'LAB_SESSIONS_LOST',
    `${survived} of ${sessions} sessions survived. Silent: ${silent}. Failed: ${JSON.stringify(faults)}.`,
  );
}
