import { Type } from '@sinclair/typebox';
import type { App } from '../type-provider.ts';
import type { RouteContext } from './route-context.ts';

const ReportSchema = Type.Object({
  id: Type.String(),
  files: Type.Record(Type.String(), Type.String(), {
    description: 'The text of each file, by its name.',
  }),
  error: Type.Union([Type.String(), Type.Null()], { description: 'Why files are missing.' }),
});

const SampleSchema = Type.Object({
  ageMs: Type.Number(),
  metrics: Type.String({ description: 'The charted metrics, in Prometheus text format.' }),
  flows: Type.Number(),
  commitIndex: Type.Number(),
  kernelIndex: Type.Number(),
});

const TrialSchema = Type.Object({
  id: Type.String(),
  seconds: Type.Number({ description: 'The time over which the rates were measured.' }),
  cpuShare: Type.Number({ description: 'Of one core.' }),
  memoryBytes: Type.Number(),
  diskBytes: Type.Number(),
  writtenBytesPerSecond: Type.Number(),
  canAbort: Type.Boolean({ description: 'It had a trial, or has a conntrackd.conf.' }),
  priorities: Type.String({ description: 'For `raftwall trial accept`. The format is private.' }),
});

/** `GET /v1/bugreport`, `GET /v1/trial` and `GET /v1/charts`. */
export function addReportRoutes(app: App, { bugReport, trial, charts }: RouteContext): void {
  app.get(
    '/v1/bugreport',
    {
      config: { role: 'admin' },
      schema: {
        operationId: 'getBugReport',
        summary: 'Collect status, configuration, rules and log of all members, without secrets',
        response: { 200: Type.Array(ReportSchema) },
      },
    },
    async (_request, reply) => reply.send((await bugReport?.()) ?? []),
  );
  app.get(
    '/v1/trial',
    {
      schema: {
        operationId: 'getTrial',
        summary: 'The CPU, memory and disk that raftwalld uses on each firewall that answers',
        response: { 200: Type.Array(TrialSchema) },
      },
    },
    async (_request, reply) => reply.send((await trial?.()) ?? []),
  );
  app.get(
    '/v1/charts',
    {
      schema: {
        operationId: 'getCharts',
        summary: "The last ten minutes of the dashboard's charts, oldest first",
        response: { 200: Type.Array(SampleSchema) },
      },
    },
    (_request, reply) => reply.send(charts?.samples() ?? []),
  );
}
