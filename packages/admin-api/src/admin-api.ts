import { once, setMaxListeners } from 'node:events';
import { readFile, rm, stat } from 'node:fs/promises';
import { BlockList, isIPv6 } from 'node:net';
import { Server as TlsServer } from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import type { AdminPort } from '@raftwall/replicator';
import type { Registry } from 'prom-client';
import { type Access, replaceTokens, type TokenAccess } from './access.ts';
import { buildApp } from './app.ts';
import { Tokens } from './auth.ts';
import type { ClusterPorts } from './cluster-ports.ts';
import { UnprotectedListenError } from './errors.ts';
import { LoopShare } from './load/loop-share.ts';
import { createPacedServer } from './load/paced-server.ts';
import type { ApiLogger } from './logger.ts';
import {
  type AdminApiOptions,
  type ApiLimits,
  type ApiTlsOptions,
  DEFAULT_LIMITS,
} from './options.ts';
import type { TokenPort } from './token-port.ts';
import type { App } from './type-provider.ts';
import { listenOnUnixSocket } from './unix-socket.ts';

export interface AdminApiDependencies extends ClusterPorts {
  readonly node: AdminPort;
  /** What `/metrics` shows. */
  readonly registry: Registry;
  /** The running configuration, or a function that returns it. `GET /v1/config` redacts secrets. */
  readonly config: object | (() => object);
  readonly logger: ApiLogger | null;
  /** Has the daemon leave in order; without it, nobody can ask for that here. */
  readonly shutDown?: () => void;
  /** Without it, the routes that create tokens refuse. */
  readonly tokens?: TokenPort | undefined;
  /** Give it if `node` waits for turns in it too. Default: a new one. */
  readonly share?: LoopShare;
  /** Returns the descriptor of a TCP socket that it has bound to `listen`. With null, or without it, the API binds its own. */
  readonly bind?: (address: { host: string; port: number }) => number | null;
  /** Reads the tokens file. Default: as UTF-8. */
  readonly readText?: (file: string) => Promise<string>;
}

/** How long requests that run may go on when the API stops. */
const STOP_MS = 2000;

/** The admin API of one node, on its Unix socket and, if wanted, over TCP. */
export class AdminApi {
  readonly #options: AdminApiOptions;
  readonly #dependencies: AdminApiDependencies;
  readonly #limits: ApiLimits;
  readonly #share: LoopShare;
  readonly #stopping = new AbortController();
  readonly #apps: App[] = [];
  #listen: AdminApiOptions['listen'];
  #socketInode: bigint | null = null;
  #tokenAccess: TokenAccess | null = null;

  constructor(options: AdminApiOptions, dependencies: AdminApiDependencies) {
    this.#options = options;
    this.#listen = options.listen;
    this.#dependencies = dependencies;
    this.#share = dependencies.share ?? new LoopShare();
    this.#limits = { ...DEFAULT_LIMITS, ...options.limits };
    // Each event stream listens to it, and their number has a limit of its own.
    setMaxListeners(0, this.#stopping.signal);
  }

  /**
   * Listens.
   * @throws {SocketInUseError} If another process answers on the socket.
   * @throws {NotASocketError} If something else stands at the socket's path.
   * @throws {UnprotectedListenError} If TCP would be open beyond loopback without certificate and tokens.
   * @throws {TokensFileError} If the tokens file has a bad line.
   */
  async start(): Promise<void> {
    try {
      await this.#startSocket();
      await this.#startTcp();
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  /** The port that TCP listens on, for options with port 0; null without TCP. */
  get port(): number | null {
    const address = this.#apps[1]?.server.address();
    return typeof address === 'object' && address !== null ? address.port : null;
  }

  /** Moves TCP to another address. Open connections stay. If it rejects, the API listens where it did before. */
  async listenOn(listen: NonNullable<AdminApiOptions['listen']>): Promise<void> {
    const [server, before] = [this.#apps[1]?.server, this.#listen];
    if (server === undefined || before === null || isDeepStrictEqual(listen, before)) return;
    this.#requireProtection(listen.host);
    const open = async (address: typeof listen): Promise<void> => {
      const fd = this.#dependencies.bind?.(address) ?? null;
      await once(server.listen(fd === null ? address : { fd }), 'listening');
    };
    server.close();
    try {
      await open(listen);
      this.#listen = listen;
    } catch (error) {
      await open(before);
      throw error;
    }
  }

  /** Reads certificate and key of TCP again, for connections from now on. Rejects and keeps the old ones when they are no good. */
  async reloadTls(): Promise<void> {
    const { tls } = this.#options;
    const server: unknown = this.#apps[1]?.server;
    if (tls !== null && server instanceof TlsServer) server.setSecureContext(await readTls(tls));
  }

  /**
   * Reads the tokens again, if the API was started with any.
   * @throws {TokensFileError} If the file has a bad line; the old tokens stay.
   */
  async reloadTokens(file: string | null = this.#options.tokensFile): Promise<void> {
    if (this.#tokenAccess !== null && file !== null) this.setTokens(await this.#readTokens(file));
  }

  /** Replaces the tokens, if the API was started with any. The streams of a revoked token are closed. */
  setTokens(tokens: Tokens): void {
    if (this.#tokenAccess !== null) replaceTokens(this.#tokenAccess, tokens);
  }

  /** Ends event streams, waits a moment for running requests, closes and removes the socket. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    const cutOff = setTimeout(() => {
      for (const app of this.#apps) app.server.closeAllConnections();
    }, STOP_MS);
    await Promise.all(this.#apps.map((app) => app.close()));
    clearTimeout(cutOff);
    await this.#removeSocket();
  }

  async #startSocket(): Promise<void> {
    const { socket } = this.#options;
    const app = await this.#build({ kind: 'administrator' }, null);
    await listenOnUnixSocket(socket, (path) => app.listen({ path }));
    this.#socketInode = (await stat(socket, { bigint: true })).ino;
  }

  async #startTcp(): Promise<void> {
    const { listen, tls, tokensFile } = this.#options;
    if (listen === null) return;
    this.#requireProtection(listen.host);
    if (tokensFile !== null) {
      this.#tokenAccess = {
        kind: 'tokens',
        tokens: await this.#readTokens(tokensFile),
        reads: new Set(),
      };
    }
    const app = await this.#build(this.#tokenAccess ?? { kind: 'anonymous' }, tls);
    const fd = this.#dependencies.bind?.(listen) ?? null;
    await app.listen({ ...listen, ...(fd !== null && { fd }) });
  }

  #requireProtection(host: string): void {
    const { tls, tokensFile } = this.#options;
    if ((tls === null || tokensFile === null) && !isLoopback(host))
      throw new UnprotectedListenError(host);
  }

  async #build(access: Access, tls: ApiTlsOptions | null): Promise<App> {
    const { node, logger, registry, config, shutDown = null } = this.#dependencies;
    const share = this.#share;
    const { connectionsMax } = this.#limits;
    const server = { tls: tls === null ? null : await readTls(tls), connectionsMax };
    const app = await buildApp({
      ...this.#dependencies,
      share,
      node,
      logger,
      access,
      registry,
      config,
      shutDown,

      limits: this.#limits,
      dashboardFiles: this.#options.dashboardFiles,
      stopping: this.#stopping.signal,
      nowMs: () => performance.now(),
      serverFactory: (handler) => createPacedServer(server, share, handler),
    });
    this.#apps.push(app);
    return app;
  }

  /** Removes the socket only while it is still the own one. */
  async #removeSocket(): Promise<void> {
    if (this.#socketInode === null) return;
    const stats = await stat(this.#options.socket, { bigint: true }).catch(() => null);
    if (stats?.ino === this.#socketInode) await rm(this.#options.socket, { force: true });
    this.#socketInode = null;
  }

  async #readTokens(file: string): Promise<Tokens> {
    return new Tokens(await (this.#dependencies.readText?.(file) ?? readFile(file, 'utf8')));
  }
}

async function readTls({ cert, key, ca }: ApiTlsOptions) {
  const [certificate, privateKey] = await Promise.all([readFile(cert), readFile(key)]);
  const own = { cert: certificate, key: privateKey, minVersion: 'TLSv1.3' as const };
  return ca === null ? own : { ...own, ca: await readFile(ca), requestCert: true };
}

function isLoopback(host: string): boolean {
  const loopback = new BlockList();
  loopback.addSubnet('127.0.0.0', 8, 'ipv4');
  loopback.addAddress('::1', 'ipv6');
  return loopback.check(host, isIPv6(host) ? 'ipv6' : 'ipv4');
}
