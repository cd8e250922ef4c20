import { createHash } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { AdminApi, NodeRegistry } from '@raftwall/admin-api';
import type { NodeStatus, TimelineEvent } from '@raftwall/admin-api/client';
import {
  FakeNode,
  freshProof,
  fullCoverage,
  sampleFlow,
  sampleStatus,
} from '../../../admin-api/test/fixtures/fake-node.ts';
import { unlimitedShare } from '../../../admin-api/test/fixtures/unlimited-share.ts';
import { dashboardFiles } from '../../src/index.ts';

/** The real API with the real page, on a node in memory that tests lead. */
export class PageServer {
  readonly node: FakeNode;
  history = [];
  events: TimelineEvent[] = [];
  warnings: string[] = [];
  timelineError: Error | null = null;
  /** Metrics of the node. */
  readonly #registry = new NodeRegistry().registry;
  readonly #directory: string;
  #api: AdminApi;
  #port = 0;

  private constructor(directory: string) {
    this.#directory = directory;
    this.node = new FakeNode();
    this.node.current = wellStatus();
    this.node.table = Array.from({ length: 120 }, (_, mark) => sampleFlow({ mark }));
    this.#api = this.#makeApi(null);
  }

  static async start(tokensFile: string | null = null): Promise<PageServer> {
    const server = new PageServer(await mkdtemp(join(tmpdir(), 'raftwall-page-')));
    await server.restart(tokensFile);
    return server;
  }

  get origin(): string {
    return `http://127.0.0.1:${this.#port}`;
  }

  /** Listens (again), on the port that it had. */
  async restart(tokensFile: string | null = null): Promise<void> {
    this.#api = this.#makeApi(tokensFile);
    await this.#api.start();
    this.#port = this.#api.port ?? 0;
  }

  /** From now on it accepts only this token. */
  async requireToken(token: string): Promise<void> {
    const tokensFile = join(this.#directory, 'tokens');
    const hash = createHash('sha256').update(token).digest('hex');
    await writeFile(tokensFile, `dashboard reader sha256:${hash}\n`);
    await this.halt();
    await this.restart(tokensFile);
  }

  /** A proposal of the node was applied after so long. */
  commitAfter(seconds: number): void {
    const histogram = this.#registry.getSingleMetric('raftwall_raft_proposal_seconds');
    (histogram as unknown as { observe(value: number): void }).observe(seconds);
  }

  /** As a daemon that has gone. */
  halt(): Promise<void> {
    return this.#api.stop();
  }

  async stop(): Promise<void> {
    await this.#api.stop();
    await rm(this.#directory, { recursive: true });
  }

  #makeApi(tokensFile: string | null): AdminApi {
    const listen = { host: '127.0.0.1', port: this.#port };
    const socket = join(this.#directory, 's');
    return new AdminApi(
      { socket, listen, tls: null, tokensFile, dashboardFiles },
      {
        node: this.node,
        registry: this.#registry,
        config: {},
        logger: null,
        share: unlimitedShare(),
        charts: { samples: () => this.history },
        timeline: async ({ untilMs = Number.POSITIVE_INFINITY, limit }) => {
          if (this.timelineError !== null) throw this.timelineError;
          const events = this.events.filter(({ atMs }) => atMs <= untilMs);
          const truncated = events.length > limit;
          return { events: events.slice(-limit), truncated, members: [], warnings: this.warnings };
        },
      },
    );
  }
}

/** Three members that are all well, of which `active` is MASTER. */
export function wellStatus(active = 'fw1', changes: Partial<NodeStatus> = {}): NodeStatus {
  const { members, groups } = sampleStatus();
  const well = { reachable: true, ready: true, level: true, lag: 0 };
  const master = { state: 'active', vrrp: { default: 'MASTER' }, proof: null } as const;
  const backup = { state: 'standby', vrrp: { default: 'BACKUP' }, proof: freshProof } as const;
  return sampleStatus({
    active,
    groups: groups.map((group) => ({ ...group, active })),
    members: members.map((it) => ({ ...it, ...well, ...(it.id === active ? master : backup) })),
    coverage: fullCoverage(),
    ...changes,
  });
}

/** What a node throws to have the API refuse with this code. */
export function refusal(code: string, message: string): Error {
  return Object.assign(new Error(message), { code });
}
