import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { LabError } from './errors.ts';
import { faults } from './faults/catalogue.ts';
import { type CellOptions, type CellResult, measureCell, shortcomings } from './matrix/cell.ts';
import { measureControl } from './matrix/control.ts';
import { faultsReport, trafficSummary } from './matrix/report.ts';
import { cellName, ResultFile } from './matrix/result-file.ts';
import type { VrrpMode } from './raftwall-daemon.ts';

/** `npm run faults`: measures the faults, and writes docs/benchmarks/faults.md. */
const DOCUMENT = fileURLToPath(new URL('../../../docs/benchmarks/faults.md', import.meta.url));
const RESULTS = fileURLToPath(new URL('../../../docs/benchmarks/faults.json', import.meta.url));
const MODES: readonly VrrpMode[] = ['follow', 'lead', 'strict'];
/** One for each way in which the modes and roles differ. */
const MAIN_FAULTS: readonly string[] = [
  'power-loss',
  'killed-daemon',
  'split-vrrp',
  'cut-member-link',
  'lost-quorum',
];

const USAGE = `npm run faults -- [--fault NAME]... [--mode follow|lead|strict]... [--role active|standby]... [--all] [--continue]
By default each fault is measured in the mode follow, and the main ones also on a standby and in the other modes.
--all and --fault measure every mode and role.
--continue goes on with a run that was ended: it passes over what is in docs/benchmarks/faults.json.
Faults: ${faults.map(({ name }) => name).join(', ')}
`;

interface Selection {
  readonly faults: readonly string[];
  readonly modes: readonly string[];
  readonly roles: readonly string[];
  readonly all: boolean;
  readonly continues: boolean;
}

/** @throws {LabError} If the arguments name something that is not there. */
function parseSelection(argv: readonly string[]): Selection {
  const { values } = parseArgs({
    args: [...argv],
    options: {
      fault: { type: 'string', multiple: true, default: [] },
      mode: { type: 'string', multiple: true, default: [] },
      role: { type: 'string', multiple: true, default: [] },
      all: { type: 'boolean', default: false },
      continue: { type: 'boolean', default: false },
    },
  });
  const known = new Set([...faults.map(({ name }) => name), ...MODES, 'active', 'standby']);
  const stranger = [...values.fault, ...values.mode, ...values.role].find((it) => !known.has(it));
  if (stranger !== undefined) {
    throw new LabError('LAB_COMMAND_FAILED', `there is no "${stranger}"\n${USAGE}`);
  }
  const { fault, mode, role, all, continue: continues } = values;
  return { faults: fault, modes: mode, roles: role, all, continues };
}

/** Whether every cell is measured anew, so that nothing of an earlier run is left. */
function isWhole({ faults: names, modes, roles, continues }: Selection): boolean {
  return !continues && [...names, ...modes, ...roles].length === 0;
}

function isDefault({ fault, mode, role }: CellOptions): boolean {
  if (MAIN_FAULTS.includes(fault.name)) return mode === 'follow' || role === 'active';
  return mode === 'follow' && role === (fault.roles?.[0] ?? 'active');
}

/** The control needs little CPU, so it runs at the same time. conntrackd has no modes, and `follow` is the closest. */
async function measureBoth(cell: CellOptions): Promise<CellResult> {
  const runs = [measureCell(cell), cell.mode === 'follow' ? measureControl(cell) : null] as const;
  // If one fails, the other must still end before the next cell begins.
  await Promise.allSettled(runs);
  const [result, control] = await Promise.all(runs);
  return control === null ? result : { ...result, control };
}

function cellsOf(selection: Selection): CellOptions[] {
  const isChosen = (chosen: readonly string[], name: string): boolean =>
    chosen.length === 0 || chosen.includes(name);
  return MODES.filter((mode) => isChosen(selection.modes, mode)).flatMap((mode) =>
    faults
      .filter(({ name }) => isChosen(selection.faults, name))
      .flatMap((fault) =>
        (fault.roles ?? (['active', 'standby'] as const))
          .filter((role) => isChosen(selection.roles, role))
          .map((role) => ({ fault, mode, role }))
          .filter((cell) => selection.all || selection.faults.length > 0 || isDefault(cell)),
      ),
  );
}

/** @returns whether all was well */
async function runCell(cell: CellOptions, file: ResultFile, progress: string): Promise<boolean> {
  process.stdout.write(`${progress} ${cellName({ ...cell, fault: cell.fault.name })}: `);
  const result = await measureBoth(cell);
  file.put(result);
  writeFileSync(DOCUMENT, faultsReport(file.results));
  const wrong = shortcomings(result);
  const control = result.control ? ` (conntrackd: ${trafficSummary(result.control)})` : '';
  const summary = `${trafficSummary(result)}, ready after ${result.readyAfterMs} ms${control}`;
  process.stdout.write(`${[summary, ...wrong].join('; ')}\n`);
  return wrong.length === 0;
}

async function main(argv: readonly string[]): Promise<number> {
  const selection = parseSelection(argv);
  const file = new ResultFile(RESULTS);
  const cells = cellsOf(selection).filter(
    (cell) => !selection.continues || !file.has({ ...cell, fault: cell.fault.name }),
  );
  if (isWhole(selection)) file.clear();
  let failures = 0;
  for (const [i, cell] of cells.entries()) {
    const progress = `[${i + 1}/${cells.length}]`;
    const isWell = await runCell(cell, file, progress).catch((error: unknown) => {
      process.stdout.write(`could not be measured: ${String(error)}\n`);
      return false;
    });
    if (!isWell) failures += 1;
  }
  process.stdout.write(`${cells.length} cells, ${failures} with shortcomings; ${DOCUMENT}\n`);
  return failures === 0 ? 0 : 1;
}

try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = 2;
}
process.exit();
