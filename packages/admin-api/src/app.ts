import {
  type FastifyError,
  type FastifyReply,
  type FastifyRequest,
  type FastifyServerFactory,
  fastify,
} from 'fastify';
import type { Registry } from 'prom-client';
import { type Access, addRevocationCheck, authorize } from './access.ts';
import { addAudit } from './audit.ts';
import { LimitedLog, shortened } from './limited-log.ts';
import { LoopShare } from './load/loop-share.ts';
import type { ApiLogger } from './logger.ts';
import { apiMetrics } from './metrics/api-metrics.ts';
import { addOpenApi } from './openapi.ts';
import { PROBLEM_TYPE, type Problem, ProblemError, problemOf, problemOfError } from './problem.ts';
import { RateLimit } from './rate-limit.ts';
import { addActivationRoutes } from './routes/activations.ts';
import { addChangeRoutes } from './routes/changes.ts';
import { addConfigRoutes } from './routes/config.ts';
import { addDashboardRoutes } from './routes/dashboard.ts';
import { addDocumentationRoutes } from './routes/documentation.ts';
import { addDrillRoutes } from './routes/drill.ts';
import { addEventRoutes } from './routes/events.ts';
import { addExpectationRoutes } from './routes/expectations.ts';
import { addExplainRoutes } from './routes/explain.ts';
import { addFlowEventRoutes } from './routes/flow-events.ts';
import { addFlowOrderRoutes } from './routes/flow-orders.ts';
import { addFlowRoutes } from './routes/flows.ts';
import { addHealthRoutes } from './routes/health.ts';
import { addMemberRoutes } from './routes/members.ts';
import { addMetricsRoutes } from './routes/metrics.ts';
import { addReportRoutes } from './routes/reports.ts';
import type { RouteContext } from './routes/route-context.ts';
import { addRulesRoutes } from './routes/rules.ts';
import { addSettingsRoutes } from './routes/settings.ts';
import { addShutdownRoutes } from './routes/shutdown.ts';
import { addSnapshotRoutes } from './routes/snapshot.ts';
import { addStatusRoutes } from './routes/status.ts';
import { addSurveyRoutes } from './routes/survey.ts';
import { addTimelineRoutes } from './routes/timeline.ts';
import { addTokenRoutes } from './routes/tokens.ts';
import { addVerifyRoutes } from './routes/verify.ts';
import { compileSerializer } from './serializer.ts';
import type { App, TypeProvider } from './type-provider.ts';
import { newValidator } from './validator.ts';

const urlLengthMax = 200;

export interface AppDependencies extends Omit<RouteContext, 'turn' | 'flowEventBudget'> {
  /** Default: a new one. */
  readonly share?: LoopShare;
  readonly access: Access;
  readonly logger: ApiLogger | null;
  readonly nowMs: () => number;
  readonly serverFactory: FastifyServerFactory | null;
}

/** The API as one fastify instance that listens nowhere yet. */
export async function buildApp(given: AppDependencies): Promise<App> {
  const { serverFactory, limits, access, share = new LoopShare() } = given;
  const turn = (): Promise<void> => share.turn(`requests of ${access.kind}`);
  const dependencies = { ...given, turn, flowEventBudget: share.flowEvents };
  const app = fastify({
    bodyLimit: limits.bodyBytesMax,
    forceCloseConnections: 'idle',
    exposeHeadRoutes: false,
    // fastify measures this timeout with the wall clock, so a step of NTP could fail the start.
    pluginTimeout: 0,
    // Paths that cannot be decoded never reach a route, nor the handler of errors.
    frameworkErrors: (error, _request, reply) => {
      send(reply as FastifyReply, problemOf('bad-request', error.message));
    },
    ...(serverFactory === null ? {} : { serverFactory }),
  }).withTypeProvider<TypeProvider>();
  app.setValidatorCompiler(newValidator());
  app.setSerializerCompiler(compileSerializer);
  answerProblems(app, dependencies);
  addAudit(app, access, given.logger);
  guard(app, dependencies);
  if (access.kind === 'tokens') addRevocationCheck(app, access, given.tokens);
  measure(app, dependencies.registry);
  await addOpenApi(app);
  addHealthRoutes(app, dependencies);
  addMetricsRoutes(app, dependencies);
  addStatusRoutes(app, dependencies);
  addFlowRoutes(app, dependencies);
  addFlowOrderRoutes(app, dependencies, access);
  addFlowEventRoutes(app, dependencies);
  addActivationRoutes(app, dependencies);
  addVerifyRoutes(app, dependencies);
  addExplainRoutes(app, dependencies);
  addExpectationRoutes(app, dependencies);
  addSurveyRoutes(app, dependencies);
  addConfigRoutes(app, dependencies);
  addSettingsRoutes(app, dependencies, access);
  addRulesRoutes(app, dependencies, access);
  addReportRoutes(app, dependencies);
  addChangeRoutes(app, dependencies);
  addDrillRoutes(app, dependencies);
  addMemberRoutes(app, dependencies);
  addTokenRoutes(app, dependencies, access);
  addSnapshotRoutes(app, dependencies);
  addShutdownRoutes(app, dependencies);
  addEventRoutes(app, dependencies);
  addTimelineRoutes(app, dependencies, access);
  addDocumentationRoutes(app, dependencies);
  await addDashboardRoutes(app, dependencies);
  return app;
}

function send(reply: FastifyReply, problem: Problem): FastifyReply {
  return reply.code(problem.status).type(PROBLEM_TYPE).send(JSON.stringify(problem));
}

function answerProblems(app: App, { logger, stopping }: AppDependencies): void {
  const failures = new LimitedLog('failed requests', logger);
  app.setErrorHandler((error: FastifyError, request, reply) => {
    const problem = problemOfError(error);
    if (problem !== null) return send(reply, problem);
    if (stopping.aborted && error.name === 'AbortError') {
      return send(reply, problemOf('not-ready', 'This node is shutting down.'));
    }
    const details = { err: error, url: shortened(request.url, urlLengthMax) };
    failures.write('error', request.ip ?? null, details, 'A request failed unexpectedly');
    return send(reply, problemOf('internal-error', 'Internal error. See the log of this node.'));
  });
  app.setNotFoundHandler((request, reply) => {
    const detail = `${request.method} ${request.url.split('?')[0]} does not exist. GET /openapi.json lists the routes.`;
    return send(reply, problemOf('unknown-route', detail));
  });
}

/** Requests wait for their turn before they are refused, so that a flood of refused requests is paced too. */
function guard(app: App, { access, limits, nowMs, turn }: AppDependencies & RouteContext): void {
  const rate = new RateLimit(limits, nowMs);
  app.addHook('onRequest', async (request, reply) => {
    if (!isUrgent(request)) {
      const isWithinRate = rate.take(request.ip ?? 'local');
      await turn();
      // The client has left. A stream that started now would never be closed.
      if (request.socket.destroyed) return void reply.hijack();
      if (!isWithinRate) {
        throw new ProblemError(
          'rate-limited',
          `More than ${limits.requestsPerSecondMax} requests per second`,
        );
      }
    }
    authorize(access, request);
  });
  // Many requests may have waited for the same result.
  app.addHook('preSerialization', async (request) => {
    if (!isUrgent(request)) await turn();
  });
}

function isUrgent({ routeOptions, ip }: FastifyRequest): boolean {
  const { urgent } = routeOptions.config;
  return urgent === 'always' || (urgent === 'on-socket' && ip === undefined);
}

/** Names of routes only: what was asked for is the requester's word, and of endless kinds. */
function measure(app: App, registry: Registry): void {
  const { requestSeconds } = apiMetrics(registry);
  app.addHook('onResponse', async (request, reply) => {
    const route = request.is404 ? 'unknown' : (request.routeOptions.url ?? 'unknown');
    const labels = { method: request.method, route, status: String(reply.statusCode) };
    requestSeconds.observe(labels, reply.elapsedTime / 1000);
  });
}
