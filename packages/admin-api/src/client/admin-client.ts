import type {
  ActivationView,
  BackupInfo,
  DrillReport,
  DrillRequest,
  DrillTraffic,
  ExpectationView,
  Explanation,
  Failover,
  FlowEvent,
  FlowOrderResult,
  FlowQuery,
  FlowView,
  KernelStatus,
  MemberChange,
  MemberStatus,
  NodeEvent,
  NodeStatus,
  SurveyReport,
  VerifyReport,
} from '@raftwall/replicator';
import type {
  ChartSample,
  LocalRulesFiles,
  MemberReport,
  RulesRequest,
  RulesResult,
  RulesRevision,
  RulesRollbackRequest,
  RulesView,
  SettingsResult,
  SettingsView,
  TrialMember,
} from '../cluster-ports.ts';
import type { Timeline, TimelineQuery } from '../timeline-port.ts';
import type {
  ApiToken,
  ApiTokenDelivery,
  ApiTokenView,
  JoinToken,
  JoinTokenView,
} from '../token-port.ts';
import type { DrainOptions } from './drain-options.ts';
import { BadAnswerError, RefusedError } from './errors.ts';
import { linesOf } from './lines.ts';
import { SilenceLimit } from './silence-limit.ts';
import { type ApiRequest, parseJson, readText, type Transport } from './transport.ts';

/** The daemon sends a keep-alive on an idle event stream every 15 s. */
const SILENCE_MS_MAX = 45_000;

/** The timeout of requests that a node answers at once. A node that hangs still accepts connections. */
const ANSWER_MS_MAX = 10_000;

/** Conditions of a listing; `origin` tells flows that the asked node is the source of from those of others. */
export interface ClientFlowQuery extends FlowQuery {
  readonly origin?: 'local' | 'remote';
  /** The default is `linearizable`, which is refused without a quorum. */
  readonly consistency?: 'linearizable' | 'local';
}

/** A part of a listing. */
export interface ClientFlowPage {
  readonly flows: readonly FlowView[];
  /** The cursor of the next page; null on the last page. */
  readonly next: string | null;
}

/** Selects the flows to change: one by its `key`, or several by conditions. */
export type ChangeQuery = Omit<FlowQuery, 'limit'>;

/** A snapshot that is being received. */
export interface SnapshotDownload {
  /** Length of the whole file. */
  readonly bytes: number;
  /** The file, once; fails with an `UnreachableError` when the connection is lost before its end. */
  readonly content: AsyncIterable<Uint8Array>;
}

/** Whether a node may take over, and if not, why. */
export type Readiness =
  | { readonly ready: true; readonly reason: null }
  | { readonly ready: false; readonly reason: string };

/**
 * Talks to one raftwalld. Every method throws `UnreachableError` when nobody answers, `RefusedError` when the daemon
 * refuses, and `BadAnswerError` when somebody else answers.
 */
export class AdminClient {
  readonly #transport: Transport;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  async status(signal?: AbortSignal): Promise<NodeStatus> {
    return (await this.#object(soon('/v1/status', signal))) as unknown as NodeStatus;
  }

  async readiness(signal?: AbortSignal): Promise<Readiness> {
    try {
      await this.#object(soon('/readyz', signal));
      return { ready: true, reason: null };
    } catch (error) {
      if (!(error instanceof RefusedError) || error.problem !== 'not-ready') throw error;
      return { ready: false, reason: error.message };
    }
  }

  async members(): Promise<readonly MemberStatus[]> {
    return (await this.#array(soon('/v1/members'))) as MemberStatus[];
  }

  /** The expectations of the replicated flows' conntrack helpers. */
  async expectations({
    consistency = 'linearizable',
  }: Pick<ClientFlowQuery, 'consistency'> = {}): Promise<readonly ExpectationView[]> {
    const path = `/v1/expectations?consistency=${consistency}`;
    return (await this.#array({ path })) as ExpectationView[];
  }

  /** Newest last. */
  async activations(
    query: Pick<ClientFlowQuery, 'consistency'> = {},
  ): Promise<readonly ActivationView[]> {
    const path = `/v1/activations?${new URLSearchParams({ ...query })}`;
    return (await this.#array({ path })) as ActivationView[];
  }

  /** The changes of the active node that this node has applied, newest last. */
  async failovers(): Promise<readonly Failover[]> {
    return (await this.#array(soon('/v1/failovers'))) as Failover[];
  }

  /** The stored events of all reachable members. It needs no quorum. */
  async timeline(query: TimelineQuery = {}, signal?: AbortSignal): Promise<Timeline> {
    const path = `/v1/timeline?${parametersOf(query)}`;
    return (await this.#object(soon(path, signal))) as unknown as Timeline;
  }

  /** Resolves when every member has compared its flows, which takes a dump of each kernel. `repair` resyncs them first. */
  async verify({ repair = false }: { readonly repair?: boolean } = {}): Promise<VerifyReport> {
    const method = repair ? 'POST' : 'GET';
    return (await this.#object({ method, path: '/v1/verify' })) as unknown as VerifyReport;
  }

  /** Whether the matching flows of the active kernel would survive a failover. It takes a dump of that kernel. */
  async explain(query: FlowQuery = {}): Promise<Explanation> {
    const parameters = parametersOf(query);
    return (await this.#object({ path: `/v1/explain?${parameters}` })) as unknown as Explanation;
  }

  /** Resolves when every member has reported its host facts, or has failed to answer. */
  async survey(): Promise<SurveyReport> {
    return (await this.#object({ path: '/v1/survey' })) as unknown as SurveyReport;
  }

  /** Resolves when the target leads, or with a traffic group, when it carries that. */
  async transfer(
    target: string,
    group: string | null = null,
    force = false,
    waitSeconds?: number,
  ): Promise<readonly DrillTraffic[]> {
    const body = { target, waitSeconds, ...(group !== null && { group }), ...(force && { force }) };
    const answer = await this.#object({ method: 'POST', path: '/v1/transfer', body });
    return (answer['traffic'] ?? []) as readonly DrillTraffic[];
  }

  /** Resolves when the traffic has moved and, if wanted, is back, which takes some seconds. */
  async drill({ target, group, returns, isForced, waitMs }: DrillRequest): Promise<DrillReport> {
    const names = { ...(target === null ? {} : { target }), ...(group === null ? {} : { group }) };
    const request = {
      method: 'POST',
      path: '/v1/drill',
      body: {
        ...names,
        stay: !returns,
        waitSeconds: waitMs && waitMs / 1_000,
        ...(isForced && { force: true }),
      },
    } as const;
    return (await this.#object(request)) as unknown as DrillReport;
  }

  /** Resolves when another node carries the traffic. */
  async drain(options: DrainOptions = {}): Promise<readonly DrillTraffic[]> {
    const chosen = Object.entries(options).filter(([, value]) => value);
    const query = chosen.map(([name, value]) => `${name}=${value}`).join('&');
    const path = query ? `/v1/drain?${query}` : '/v1/drain';
    const answer = await this.#object({ method: 'POST', path });
    return (answer['traffic'] ?? []) as readonly DrillTraffic[];
  }

  async undrain(): Promise<void> {
    await this.#object({ method: 'POST', path: '/v1/undrain' });
  }

  /** Asks the leader; resolves with the members when the change is committed. */
  async changeMembers({ kind, ...body }: MemberChange): Promise<readonly MemberStatus[]> {
    const request = { method: 'POST', path: `/v1/members/${kind}`, body } as const;
    return (await this.#array(request)) as MemberStatus[];
  }

  /** A token with which one node can join, through the asked member. */
  async createJoinToken(ttlSeconds: number): Promise<JoinToken> {
    const request = { method: 'POST', path: '/v1/join-tokens', body: { ttlSeconds } } as const;
    return (await this.#object(request)) as unknown as JoinToken;
  }

  /** The join tokens that can still be used. */
  async listJoinTokens(): Promise<readonly JoinTokenView[]> {
    return (await this.#array({ method: 'GET', path: '/v1/join-tokens' })) as JoinTokenView[];
  }

  async revokeJoinToken(id: string): Promise<void> {
    await this.#object({ method: 'POST', path: '/v1/join-tokens/revoke', body: { id } });
  }

  /** The API tokens that this member accepts. */
  async listApiTokens(): Promise<readonly ApiTokenView[]> {
    return (await this.#array({ method: 'GET', path: '/v1/api-tokens' })) as ApiTokenView[];
  }

  /** A bearer token for all members. Without `replace`, a name that is in use is refused with `token-exists`. */
  async createApiToken(
    name: string,
    role: string,
    { replace = false }: { readonly replace?: boolean } = {},
  ): Promise<ApiToken> {
    const body = { name, role, ...(replace && { replace }) };
    const request = { method: 'POST', path: '/v1/api-tokens', body } as const;
    return (await this.#object(request)) as unknown as ApiToken;
  }

  async revokeApiToken(name: string): Promise<readonly ApiTokenDelivery[]> {
    const request = { method: 'POST', path: '/v1/api-tokens/revoke', body: { name } } as const;
    return (await this.#array(request)) as ApiTokenDelivery[];
  }

  /** Resolves when the reconcile is done, with what it did. */
  async reconcile(reason: string): Promise<KernelStatus['lastReconcile']> {
    const request = { method: 'POST', path: '/v1/reconcile', body: { reason } } as const;
    const { lastReconcile } = await this.#object(request);
    return lastReconcile as KernelStatus['lastReconcile'];
  }

  /** The metrics in Prometheus' text format. */
  async metrics(signal?: AbortSignal): Promise<string> {
    const request = { ...soon('/metrics', signal), accept: '*/*' };
    return readText((await this.#transport.send(request)).body);
  }

  /** Flows one by one, as they arrive: a table of any size needs no memory here. */
  async *flows(query: ClientFlowQuery = {}): AsyncGenerator<FlowView> {
    const parameters = parametersOf(query);
    const path = `/v1/flows?${parameters}`;
    const { body } = await this.#transport.send({ path, accept: 'application/x-ndjson' });
    for await (const line of linesOf(body)) yield parseJson(line) as FlowView;
  }

  /**
   * Some of the flows, at most `limit` (1 to 10,000, default 1,000).
   * @param cursor Where the page begins: `next` of the page before, which means something only to the run of the daemon that gave it;
   * by default at the first flow.
   */
  async flowPage(
    query: Omit<ClientFlowQuery, 'origin'>,
    cursor = 'start',
  ): Promise<ClientFlowPage> {
    const parameters = parametersOf({ cursor, ...query });
    const path = `/v1/flows?${parameters}`;
    const answer = await this.#transport.send({ path });
    const flows = arrayOf(path, parseJson(await readText(answer.body))) as FlowView[];
    const link = /[?&]cursor=([^&>]+)/.exec(answer.header('link') ?? '');
    return { flows, next: link?.[1] === undefined ? null : decodeURIComponent(link[1]) };
  }

  /** The number of flows that match. */
  async countFlows(query: Omit<ClientFlowQuery, 'key' | 'limit' | 'origin'> = {}): Promise<number> {
    const path = `/v1/flows/count?${parametersOf(query)}`;
    return Number((await this.#object({ path }))['count']);
  }

  /** One flow by its key. */
  async flow(
    key: string,
    { consistency }: Pick<ClientFlowQuery, 'consistency'> = {},
  ): Promise<FlowView> {
    const path = consistency ? `${pathOf(key)}?consistency=${consistency}` : pathOf(key);
    return (await this.#object({ path })) as unknown as FlowView;
  }

  /** Sets the mark of the flows that match, on a firewall that forwards; resolves with how many. Without a condition it wants `all`. */
  async markFlows(
    query: ChangeQuery,
    mark: number,
    { all = false }: { readonly all?: boolean } = {},
  ): Promise<number> {
    return (await this.orderFlows({ query, mark }, { all })).flows;
  }

  /** Ends the flows that match, on a firewall that forwards; resolves with how many. Without a condition it wants `all`. */
  async deleteFlows(
    query: ChangeQuery,
    { all = false }: { readonly all?: boolean } = {},
  ): Promise<number> {
    return (await this.orderFlows({ query }, { all })).flows;
  }

  /** `markFlows`, or without a mark `deleteFlows`, with the whole result. */
  async orderFlows(
    { query, mark }: { readonly query: ChangeQuery; readonly mark?: number },
    { all = false }: { readonly all?: boolean } = {},
  ): Promise<FlowOrderResult> {
    const request: ApiRequest =
      mark === undefined
        ? { method: 'DELETE', path: changePath(query, { all, verb: '' }) }
        : { method: 'POST', path: changePath(query, { all, verb: '/mark' }), body: { mark } };
    const { deleted, marked, skipped = 0, unconfirmed = [] } = await this.#object(request);
    return {
      flows: Number(deleted ?? marked),
      skipped: Number(skipped),
      unconfirmed: unconfirmed as string[],
    };
  }

  /** Sets how many flows the table may hold, on all members; resolves when it holds. */
  async limitFlows(flowsMax: number): Promise<void> {
    await this.#object({ method: 'PUT', path: '/v1/flows/limit', body: { flowsMax } });
  }

  /** Resolves when everything that is applied now is in a durable snapshot. */
  async takeSnapshot(): Promise<BackupInfo> {
    const request = { method: 'POST', path: '/v1/snapshot' } as const;
    return (await this.#object(request)) as unknown as BackupInfo;
  }

  /** The file of the newest snapshot. */
  async downloadSnapshot(signal?: AbortSignal): Promise<SnapshotDownload> {
    const details = { path: '/v1/snapshot', accept: 'application/octet-stream', signal };
    const { header, body: content } = await this.#transport.send(details);
    const bytes = Number(header('content-length') ?? 'none');
    if (!Number.isSafeInteger(bytes)) throw new BadAnswerError('a snapshot without its length');
    return { bytes, content };
  }

  /** Resolves when the daemon begins to leave, with its process id on its machine. */
  async shutDown(): Promise<number> {
    const request = { method: 'POST', path: '/v1/shutdown' } as const;
    return Number((await this.#object(request))['pid']);
  }

  /** The running configuration, with secrets redacted. */
  config(): Promise<Record<string, unknown>> {
    return this.#object(soon('/v1/config'));
  }

  /** Resolves when the reachable members run the settings. @param text YAML or JSON */
  async applySettings(
    text: string,
    { dryRun = false }: { readonly dryRun?: boolean } = {},
  ): Promise<SettingsResult> {
    const path = dryRun ? '/v1/config/diff' : '/v1/config/apply';
    return (await this.#object({
      method: 'POST',
      path,
      body: { text },
    })) as unknown as SettingsResult;
  }

  async rollBackSettings(
    body: { readonly revision?: number; readonly dryRun?: boolean } = {},
  ): Promise<SettingsResult> {
    return (await this.#object({
      method: 'POST',
      path: '/v1/config/rollback',
      body,
    })) as unknown as SettingsResult;
  }

  /** Oldest first. */
  async settingsHistory(): Promise<readonly SettingsView[]> {
    return (await this.#array(soon('/v1/config/history'))) as SettingsView[];
  }

  /** @param revision default: the newest */
  async rules(revision?: number): Promise<RulesView> {
    const query = revision === undefined ? '' : `?revision=${revision}`;
    return (await this.#object(soon(`/v1/rules${query}`))) as unknown as RulesView;
  }

  async applyRules(body: RulesRequest): Promise<RulesResult> {
    const request = { method: 'POST', path: '/v1/rules/apply', body } as const;
    return (await this.#object(request)) as unknown as RulesResult;
  }

  async rollBackRules(body: RulesRollbackRequest): Promise<RulesResult> {
    const request = { method: 'POST', path: '/v1/rules/rollback', body } as const;
    return (await this.#object(request)) as unknown as RulesResult;
  }

  /** Oldest first. */
  async rulesHistory(): Promise<readonly RulesRevision[]> {
    return (await this.#array(soon('/v1/rules/history'))) as RulesRevision[];
  }

  async localRulesFiles(): Promise<LocalRulesFiles> {
    const request = soon('/v1/rules/local-files', AbortSignal.timeout(SILENCE_MS_MAX));
    return (await this.#object(request)) as unknown as LocalRulesFiles;
  }

  /** Keeps the unconfirmed rules, or returns from them. */
  async decideRules(decision: 'confirm' | 'cancel'): Promise<RulesResult> {
    const request = { method: 'POST', path: `/v1/rules/${decision}` } as const;
    return (await this.#object(request)) as unknown as RulesResult;
  }

  async bugReport(): Promise<readonly MemberReport[]> {
    return (await this.#array(
      soon('/v1/bugreport', AbortSignal.timeout(SILENCE_MS_MAX)),
    )) as MemberReport[];
  }

  async trial(): Promise<readonly TrialMember[]> {
    return (await this.#array(soon('/v1/trial'))) as TrialMember[];
  }

  /** The last ten minutes, oldest first. */
  async charts(): Promise<readonly ChartSample[]> {
    return (await this.#array(soon('/v1/charts'))) as ChartSample[];
  }

  /**
   * What happens on the node, until the signal ends it or the connection is lost.
   * @param query With `recent`, so many of the events that the node remembers come first; by default none.
   */
  async *events(
    signal?: AbortSignal,
    { recent = 0 }: { readonly recent?: number } = {},
  ): AsyncGenerator<NodeEvent> {
    const path = recent === 0 ? '/v1/events' : `/v1/events?recent=${recent}`;
    for await (const event of this.#stream(path, signal)) yield event as NodeEvent;
  }

  /** Flows that come, change and go, until the signal ends it or the connection is lost; what is too much is told as a gap. */
  async *flowEvents(
    query: Omit<ChangeQuery, 'key'> = {},
    signal?: AbortSignal,
  ): AsyncGenerator<FlowEvent> {
    const parameters = parametersOf(query);
    const path = `/v1/flows/events?${parameters}`;
    for await (const event of this.#stream(path, signal)) yield event as FlowEvent;
  }

  /** The events that the node remembers, some hundred, oldest first. */
  async recentEvents(): Promise<readonly NodeEvent[]> {
    return (await this.#array({ path: '/v1/events/recent' })) as NodeEvent[];
  }

  /** The data of server-sent events. A connection may be dead without a word: then the signs of life are missing. */
  async *#stream(path: string, signal: AbortSignal | undefined): AsyncGenerator<unknown> {
    const silence = new SilenceLimit(SILENCE_MS_MAX, signal);
    const accept = 'text/event-stream';
    try {
      const { body } = await this.#transport.send({ path, accept, signal: silence.signal });
      for await (const line of linesOf(silence.limit(body))) {
        if (line.startsWith('data: ')) yield parseJson(line.slice('data: '.length));
      }
    } finally {
      silence.end();
    }
  }

  async #object(details: ApiRequest): Promise<Record<string, unknown>> {
    const value = await this.#json(details);
    if (typeof value === 'object' && value !== null && !Array.isArray(value)) {
      return value as Record<string, unknown>;
    }
    throw new BadAnswerError(`${details.path} gave no object`);
  }

  async #array(details: ApiRequest): Promise<unknown[]> {
    return arrayOf(details.path, await this.#json(details));
  }

  async #json(details: ApiRequest): Promise<unknown> {
    return parseJson(await readText((await this.#transport.send(details)).body));
  }
}

/** A question that is given up after a while, unless the caller says when. */
function soon(path: string, signal = AbortSignal.timeout(ANSWER_MS_MAX)): ApiRequest {
  return { path, signal };
}

/** @throws {BadAnswerError} If it is none. */
function arrayOf(path: string, value: unknown): unknown[] {
  if (Array.isArray(value)) return value;
  throw new BadAnswerError(`${path} gave no array`);
}

function parametersOf(query: object): URLSearchParams {
  const parameters = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) parameters.set(name, String(value));
  return parameters;
}

function pathOf(key: string): string {
  return `/v1/flows/${encodeURIComponent(key)}`;
}

/** Conditions beside a key are not needed: it names one flow. */
function changePath(
  { key, ...conditions }: ChangeQuery,
  { all, verb }: { readonly all: boolean; readonly verb: '' | '/mark' },
): string {
  if (key !== undefined) return `${pathOf(key)}${verb}`;
  const parameters = parametersOf(all ? { all, ...conditions } : conditions);
  return `/v1/flows${verb}?${parameters}`;
}
