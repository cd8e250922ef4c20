export { AdminApi, type AdminApiDependencies } from './admin-api.ts';
export { type Requester, Tokens } from './auth.ts';
export type * from './cluster-ports.ts';
export {
  NotASocketError,
  SocketInUseError,
  TokensFileError,
  UnprotectedListenError,
} from './errors.ts';
export { LimitedLog } from './limited-log.ts';
export { LoopShare } from './load/loop-share.ts';
export type { ApiLogger } from './logger.ts';
export { ChartHistory } from './metrics/chart-history.ts';
export { NodeRegistry } from './metrics/node-registry.ts';
export {
  type AdminApiOptions,
  type ApiLimits,
  type ApiTlsOptions,
  DEFAULT_LIMITS,
} from './options.ts';
export type { Problem, ProblemCode } from './problem.ts';
export { RateLimit } from './rate-limit.ts';
export { withoutSecrets } from './routes/config.ts';
export type * from './timeline-port.ts';
export type * from './token-port.ts';
