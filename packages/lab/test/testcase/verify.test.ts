import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { type Cluster, CommandFailedError, type Firewall, plan, waitFor } from '../../src/index.ts';
import { SEEDED_SOURCE, seedCluster, seededCount } from '../support/flows.ts';
import { withCluster } from '../support/with-cluster.ts';

const FLOWS = 300;
const FORGOTTEN = 3;
/** Flows of the seed, by source port: one is deleted, one gets a mark. */
const DELETED = 10_201;
const MARKED = 10_202;
const STRAY = 9_999;

interface Report {
  readonly equal: boolean;
  readonly nodes: readonly {
    readonly node: string;
    readonly differences: readonly {
      readonly place: string;
      readonly kind: string;
      readonly attributes: readonly string[];
      readonly flow: { readonly original: { readonly src: string; readonly sport: number } };
    }[];
  }[];
}

/** `raftwall verify --json`, whichever way it ends. */
async function verify({ raftwall }: Firewall, ...options: string[]): Promise<Report> {
  try {
    return JSON.parse(await raftwall.command(['verify', '--json', ...options])) as Report;
  } catch (error) {
    if (error instanceof CommandFailedError && error.exitCode === 1 && error.stdout !== '') {
      return JSON.parse(error.stdout) as Report;
    }
    throw error;
  }
}

/** Its table forgets flows that no operation has ended, and it hears no more of its kernel. */
async function breakFrom({ raftwall, directory }: Firewall): Promise<void> {
  writeFileSync(faultsIn(directory), JSON.stringify({ loseEvents: true, forgetFlows: FORGOTTEN }));
  await waitFor('the table forgets', async () => {
    const { flows } = await raftwall.status();
    return flows <= FLOWS - FORGOTTEN ? true : null;
  });
}

const conntrack = ({ namespace }: Firewall, line: string): Promise<string> =>
  namespace.exec('conntrack', line.split(' '));

const seeded = (sport: number): string => `-s ${SEEDED_SOURCE} -p tcp --sport ${sport}`;
const isDeleted = async (firewall: Firewall): Promise<boolean> =>
  (await conntrack(firewall, `-L ${seeded(DELETED)}`)).trim() === '';
const isMarked = async (firewall: Firewall): Promise<boolean> =>
  (await conntrack(firewall, `-L ${seeded(MARKED)}`)).includes('mark=7');

/** Deletes one flow and marks another. It skips what is already done, because conntrack fails if it changes nothing. */
async function spoilKernel(firewall: Firewall): Promise<void> {
  if (!(await isDeleted(firewall))) await conntrack(firewall, `-D ${seeded(DELETED)}`);
  if (!(await isMarked(firewall))) await conntrack(firewall, `-U ${seeded(MARKED)} --mark 7`);
}

/** A flow that no table has. */
async function addStray(firewall: Firewall): Promise<void> {
  const stray = `-s ${SEEDED_SOURCE} -d ${plan.hostB} --sport ${STRAY} --dport 22`;
  const state = '--state ESTABLISHED --status ASSURED,SEEN_REPLY --timeout 86400';
  await conntrack(firewall, `-I -p tcp ${stray} ${state}`);
}

/** Some round in the background may have mended the kernel before it was compared: then it is spoilt again. */
async function verifySpoilt(victim: Firewall, asked: Firewall): Promise<Report> {
  for (;;) {
    await spoilKernel(victim);
    const report = await verify(asked);
    if ((await isDeleted(victim)) && (await isMarked(victim))) return report;
  }
}

const faultsIn = (directory: string): string => join(directory, 'faults.json');

function named(report: Report, { id }: Firewall): string[] {
  const { differences } = report.nodes.find(({ node }) => node === id)!;
  return differences.map(({ place, kind, attributes, flow }) =>
    [place, kind, ...attributes, flow.original.src, flow.original.sport].join(' '),
  );
}

async function expectRepaired(cluster: Cluster, asked: Firewall): Promise<void> {
  // What a kernel has too many goes only when its firewall has been standby for a while (rule K10).
  await waitFor(
    'verify --repair finds all equal',
    async () => ((await verify(asked, '--repair')).equal ? true : null),
    { intervalMs: 500 },
  );
  for (const firewall of cluster.firewalls) expect(await seededCount(firewall)).toBe(FLOWS);
  expect(await verify(cluster.holder!)).toMatchObject({ equal: true });
}

it('verify names each flow that a kernel or a table has otherwise than the others, and mends it', async () => {
  const environment = (directory: string) => ({ RAFTWALL_FAULTS: faultsIn(directory) });
  await withCluster({ environment }, async (cluster) => {
    await seedCluster(cluster, FLOWS);
    const [victim, other] = cluster.firewalls.filter((it) => it !== cluster.holder);
    expect(await verify(victim!)).toMatchObject({ equal: true });
    await breakFrom(victim!);
    await addStray(victim!);
    const report = await verifySpoilt(victim!, other!);
    expect(report.equal).toBe(false);
    expect(named(report, cluster.holder!)).toEqual([]);
    expect(named(report, other!)).toEqual([]);
    const found = named(report, victim!);
    const forgotten = found.filter((it) => it.startsWith('table missing'));
    expect(forgotten.length).toBe(FORGOTTEN);
    const expected = [
      ...forgotten,
      ...forgotten.map((it) => it.replace('table missing', 'kernel extra')),
      `kernel different mark ${SEEDED_SOURCE} ${MARKED}`,
      `kernel extra ${SEEDED_SOURCE} ${STRAY}`,
      `kernel missing ${SEEDED_SOURCE} ${DELETED}`,
    ];
    expect(found.sort()).toEqual(expected.sort());
    await expectRepaired(cluster, other!);
  });
});
