import { createHash } from 'node:crypto';
import AjvCompiler from '@fastify/ajv-compiler';
import { buildApp } from '../../src/app.ts';
import { Tokens } from '../../src/auth.ts';
import { type ApiLimits, DEFAULT_LIMITS } from '../../src/options.ts';
import type { App } from '../../src/type-provider.ts';
import { FakeNode } from '../fixtures/fake-node.ts';
import { unlimitedShare } from '../fixtures/unlimited-share.ts';
import { wholeRegistry } from '../fixtures/whole-registry.ts';

/** What the requesters of a listener with tokens show. */
export const TOKENS = {
  reader: 'reader-5f0d94b1',
  operator: 'operator-77c1e02a',
  admin: 'admin-1b9e3d4c',
} as const;

const delivered = [
  { id: 'fw1', url: 'https://10.77.0.1:7680/', existed: true, error: null },
  { id: 'fw2', url: null, existed: false, error: 'no answer' },
];

const rulesEvent = {
  time: '2030-01-01T00:00:00.000Z',
  atMs: 1,
  node: 'fw1',
  kind: 'rules',
  severity: 'info',
  message: 'The rules changed.',
  sample: ['added: tcp dport 22 accept'],
  details: {},
} as const;
const driftEvent = {
  ...rulesEvent,
  kind: 'problem',
  message: 'The kernel of fw1 differs: + inet fw input: tcp dport 22 accept.',
  details: { problem: 'rules-drift' },
} as const;

export interface ApiUnderTest {
  readonly app: App;
  readonly node: FakeNode;
  /** Every line of the log, as one text. */
  readonly log: () => string;
}

/** The API as over TCP with tokens, on a node in memory. */
export async function apiUnderTest(limits: Partial<ApiLimits> = {}): Promise<ApiUnderTest> {
  const node = new FakeNode();
  const lines: string[] = [];
  const write = (details: object, message: string) => {
    lines.push(JSON.stringify({ ...details, message }));
  };
  const file = Object.entries(TOKENS).map(
    ([role, token]) => `${role} ${role} sha256:${createHash('sha256').update(token).digest('hex')}`,
  );
  const change = async () => ({
    ...{ revision: 1, changed: true, committed: true, sections: ['sets'], warnings: [] },
    differences: [{ section: 'sets', members: ['fw1'], before: [{ ipset: 'a' }], after: null }],
    members: [{ id: 'fw1', reachable: true, error: null }],
  });
  const app = await buildApp({
    settings: {
      apply: change,
      rollback: change,
      history: () => [{ revision: 1, atMs: 1, by: 'a', summary: 'b', sections: { sets: null } }],
    },
    rules: {
      show: async () => ({
        revision: 1,
        text: '',
        unconfirmed: { by: 'a', message: null, secondsLeft: 5 },
      }),
      history: () => [{ revision: 1, atMs: 1, by: 'a', summary: 'b', message: 'c' }],
      localFiles: async () => ({ directory: '/etc/raftwall/rules.d', files: ['local.nft'] }),
      rollback: change,
      apply: change,
      confirm: change,
      cancel: change,
    },
    timeline: async () => ({
      events: [rulesEvent, driftEvent],
      truncated: false,
      members: [],
      warnings: [],
    }),
    node,
    registry: wholeRegistry(node).registry,
    limits: { ...DEFAULT_LIMITS, requestsPerSecondMax: 1e9, requestBurstMax: 1e9, ...limits },
    shutDown: () => {
      node.shutDowns += 1;
    },
    tokens: {
      createJoinToken: async () => ({ token: 'rw1', expiresAt: '2030-01-01T00:00:00.000Z' }),
      createApiToken: async (name, role) => {
        return { name, role, token: 'secret', ca: 'PEM', caFile: '/ca.pem', members: delivered };
      },
      catchUp: async () => {},
      revokeApiToken: async () => delivered,
      listJoinTokens: async () => [
        {
          id: '0123456789ab',
          member: 'fw1',
          createdBy: 'ops',
          expiresAt: '2030-01-01T00:00:00.000Z',
        },
      ],
      revokeJoinToken: async (id) => ({ id }),
      listApiTokens: async () => [
        { name: 'ops', role: 'admin', createdBy: null, replicated: false },
      ],
    },
    config: { api: { tokensFile: '/etc/raftwall/tokens' } },
    access: { kind: 'tokens', tokens: new Tokens(file.join('\n')) },
    dashboardFiles: {},
    stopping: new AbortController().signal,
    logger: { info: write, warn: write, error: write },
    nowMs: () => 0,
    serverFactory: null,
    share: unlimitedShare(),
  });
  return { app, node, log: () => lines.join('\n') };
}

interface Operation {
  readonly security?: unknown;
  readonly requestBody?: unknown;
  readonly responses: Readonly<
    Record<string, { readonly content: Readonly<Record<string, { readonly schema: unknown }>> }>
  >;
}

export interface OpenApi {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, unknown>> };
}

/** The validator that the API itself uses, but nothing is converted to what the schema wants. */
const compile = AjvCompiler()(
  {},
  { customOptions: { coerceTypes: false, removeAdditional: false } },
);

/** Tells what of a value a schema of the document does not allow; '' for nothing. */
export class SchemaCheck {
  readonly #document: OpenApi;
  /** By the text of the schema. */
  readonly #validators = new Map<string, ReturnType<typeof compile>>();

  constructor(document: OpenApi) {
    this.#document = document;
  }

  /** @param place `GET /v1/status` and the key of the answer, a status or `default`. */
  faults(
    place: { path: string; method: string; answer: string; type: string },
    value: unknown,
  ): string {
    const { path, method, answer, type } = place;
    const schema = this.#document.paths[path]?.[method]?.responses[answer]?.content[type]?.schema;
    if (schema === undefined)
      return `the document has no ${type} for ${answer} of ${method} ${path}`;
    const text = JSON.stringify(schema);
    const validate = this.#validators.get(text) ?? compile({ schema: this.#whole(schema) });
    this.#validators.set(text, validate);
    return validate(value) ? '' : JSON.stringify(validate.errors);
  }

  /** The schema with its references replaced by what they lead to. */
  #whole(part: unknown): unknown {
    if (Array.isArray(part)) return part.map((it) => this.#whole(it));
    if (typeof part !== 'object' || part === null) return part;
    const reference = (part as Record<string, unknown>)['$ref'];
    if (typeof reference === 'string') {
      return this.#whole(this.#document.components.schemas[reference.split('/').at(-1) ?? '']);
    }
    return Object.fromEntries(Object.entries(part).map(([key, it]) => [key, this.#whole(it)]));
  }
}
