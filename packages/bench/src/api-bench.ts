import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { AdminApi, NodeRegistry } from '@raftwall/admin-api';
import { AdminClient, NodeTransport } from '@raftwall/admin-api/client';
import { FlowRecord, type FlowTable, OperationWriter } from '@raftwall/flow-table';
import { Admin } from '@raftwall/replicator';
import { freeAddress } from './load/free-address.ts';
import type { LatencySummary } from './load/latency.ts';
import { residentBytes } from './load/process-memory.ts';
import { parseManyFlows } from './many-flows/options.ts';
import { Load } from './pipeline/load.ts';
import { openMember, type PipelineMember, raiseFlowLimit } from './pipeline/member-parts.ts';
import { reportFigures } from './report/figures.ts';
import { machineFacts } from './report/machine.ts';
import { median } from './report/statistics.ts';
import { fillSample } from './sample-flows.ts';

const run = promisify(execFile);

const mebibyte = 1024 ** 2;
const operationsPerBlob = 1_000;
const pageFlows = 100;
const pageMsMax = 100;
/** Flows that come and go meanwhile, as a busy firewall has them. */
const turnOver = { flowsPerSecond: 2_000, flows: 20_000, living: 10_000 };
/** Of the latency's 99th percentile while flows are listed to that while nothing is asked. */
const latencyRatioMax = 2;
/** Reads the whole listing in a process of its own, and prints how many flows it had. */
const reader = fileURLToPath(new URL('./api-reader-process.js', import.meta.url));

/** One run with a table of its own. */
interface Sample {
  readonly pageMs: number;
  readonly listingMs: number;
  /** Bytes that the process grew by at most while the listing was read. */
  readonly growth: number;
  /** From proposal to applied. */
  readonly quiet: LatencySummary;
  readonly busy: LatencySummary;
}

/** The API of one member with many flows: the first page of them, and all of them to a reader in another process. */
export async function benchApi(args: readonly string[]): Promise<void> {
  const { runs, flows } = parseManyFlows('api', args);
  const machine = machineFacts(tmpdir());
  const samples: Sample[] = [];
  for (let number = 1; number <= runs; number += 1) {
    console.error(`run ${number} of ${runs}`);
    samples.push(await measure(flows));
    console.error(`  ${JSON.stringify(samples.at(-1))}`);
  }
  const row = (what: string, unit: string, value: (sample: Sample) => number) => {
    return { what, unit, values: samples.map(value) };
  };
  reportFigures({
    name: 'api',
    title: `The API with ${flows.toLocaleString('en')} flows`,
    machine,
    rows: [
      {
        ...row(`flows, limit ${pageFlows}, linearizable`, 'ms', ({ pageMs }) => pageMs),
        max: pageMsMax,
      },
      row('all flows as NDJSON', 's', ({ listingMs }) => listingMs / 1000),
      row('memory growth during the listing', 'MiB', ({ growth }) => growth / mebibyte),
      row('replication latency, p50, quiet', 'ms', ({ quiet }) => quiet.p50Ms),
      row('replication latency, p50, during the listing', 'ms', ({ busy }) => busy.p50Ms),
      row('replication latency, p99, quiet', 'ms', ({ quiet }) => quiet.p99Ms),
      row('replication latency, p99, during the listing', 'ms', ({ busy }) => busy.p99Ms),
      {
        ...row('p99 during the listing / quiet', '', ({ quiet, busy }) => busy.p99Ms / quiet.p99Ms),
        max: latencyRatioMax,
      },
    ],
    notes: [
      'One member runs log, table and API in one process. A client in that process requests the page, and another process lists all flows.',
      `Meanwhile ${turnOver.flowsPerSecond.toLocaleString('en')} flows a second are created, answered and deleted; latency is from a batch's proposal until it is applied.`,
    ],
  });
}

async function measure(flows: number): Promise<Sample> {
  const directory = mkdtempSync(join(tmpdir(), 'raftwall-bench-'));
  const members = { a: await freeAddress() };
  const setting = { id: 'a', directory, members, isCheckpointed: true };
  let isOver = false;
  const member = await openMember(setting, (error) => {
    // It is told of its own end, too.
    if (!isOver) console.error(error);
  });
  const socket = join(directory, 's');
  const node = new Admin({ vrrpMode: null, transferTimeoutMs: 10_000 }, member.replicator);
  const api = new AdminApi(
    { socket, listen: null, tls: null, tokensFile: null, dashboardFiles: {} },
    { node, registry: new NodeRegistry().registry, config: {}, logger: null },
  );
  await api.start();
  try {
    await untilActive(node);
    await raiseFlowLimit(member);
    fill(member.table, flows);
    return await ask(socket, member, flows);
  } finally {
    isOver = true;
    await api.stop();
    await member.close();
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Alone, it becomes the active node by itself; what a table has before that is nobody's, and is emptied (rule K9). */
async function untilActive(node: Admin): Promise<void> {
  while (node.status().active === null || !node.status().ready) await sleep(50);
}

/** Past the log: what is measured is reading. */
function fill(table: FlowTable, flows: number): void {
  const writer = new OperationWriter();
  const flow = new FlowRecord();
  for (let number = 0; number < flows; number += 1) {
    fillSample(number, flow);
    writer.create(flow);
    if ((number + 1) % operationsPerBlob !== 0 && number + 1 < flows) continue;
    table.apply(writer.view());
    writer.reset();
  }
}

async function ask(socket: string, member: PipelineMember, flows: number): Promise<Sample> {
  const client = new AdminClient(new NodeTransport({ socketPath: socket }));
  // Compilers of schemas and of JavaScript come first.
  await client.flowPage({ limit: pageFlows });
  const startMs = performance.now();
  await client.flowPage({ limit: pageFlows });
  const pageMs = performance.now() - startMs;
  const load = new Load(member);
  await load.run(turnOver);
  const quiet = await load.run(turnOver);
  const listings = new Listings(socket, flows);
  const [busy] = await Promise.all([
    load.run(turnOver).finally(() => listings.stop()),
    listings.run(),
  ]);
  return { pageMs, ...listings.figures, quiet, busy };
}

/** Has the whole listing read again and again. */
class Listings {
  readonly #socket: string;
  readonly #flowsMin: number;
  readonly #bytesBefore = residentBytes(process.pid);
  readonly #timesMs: number[] = [];
  #bytesMax = 0;
  #isStopped = false;

  constructor(socket: string, flowsMin: number) {
    this.#socket = socket;
    this.#flowsMin = flowsMin;
  }

  /** Resolves when the listing that is read ends behind `stop`. */
  async run(): Promise<void> {
    const watch = setInterval(() => {
      this.#bytesMax = Math.max(this.#bytesMax, residentBytes(process.pid));
    }, 100);
    while (!this.#isStopped) {
      const startMs = performance.now();
      const { stdout } = await run(process.execPath, [reader, this.#socket]);
      this.#timesMs.push(performance.now() - startMs);
      if (Number(stdout) < this.#flowsMin) throw new Error(`only ${stdout} flows were listed`);
    }
    clearInterval(watch);
  }

  stop(): void {
    this.#isStopped = true;
  }

  get figures(): Pick<Sample, 'listingMs' | 'growth'> {
    return { listingMs: median(this.#timesMs), growth: this.#bytesMax - this.#bytesBefore };
  }
}
