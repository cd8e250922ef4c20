import type { Host } from '../host/host.ts';

/** A unit as systemd has loaded it. */
export interface Unit {
  /** Its own name, also if it was asked for by an alias. */
  readonly id: string;
  readonly isRunning: boolean;
  readonly hasFailed: boolean;
  /** As `systemctl is-enabled` prints it; empty without a unit file. */
  readonly fileState: string;
  /** The boot starts it without the help of another unit. */
  readonly isBootRoot: boolean;
  readonly isPacemakerResource: boolean;
  /** The units whose start also starts this one. */
  readonly starters: readonly string[];
}

const starterKeys = ['WantedBy', 'RequiredBy', 'BoundBy', 'UpheldBy', 'TriggeredBy', 'OnSuccessOf'];
const keys = ['Id', 'Names', 'ActiveState', 'UnitFileState', 'DropInPaths', ...starterKeys];

/** A systemd in another network namespace manages the services of another firewall, or of none. */
export async function hasSystemd(host: Host): Promise<boolean> {
  return (await host.processes('systemd')).some((it) => it.startsWith('1 '));
}

/**
 * @param names Unit names or patterns.
 * @returns null if systemd does not answer
 */
export async function readUnits(names: readonly string[], host: Host): Promise<Unit[] | null> {
  const shown = await host.output('systemctl', ['show', `--property=${keys}`, '--', ...names]);
  if (!shown) return null;
  const units = shown.trim().split('\n\n').map(parseUnit);
  return units.filter((unit, at) => units.findIndex(({ id }) => id === unit.id) === at);
}

function parseUnit(block: string): Unit {
  const value = (key: string): string => new RegExp(`^${key}=(.*)$`, 'm').exec(block)?.[1] ?? '';
  // systemctl quotes a name that has a backslash.
  const list = (key: string): string[] =>
    (value(key).match(/[^ "]+/g) ?? []).map((it) => it.replaceAll('\\\\', '\\'));
  return {
    id: value('Id'),
    isRunning: ['active', 'activating', 'reloading'].includes(value('ActiveState')),
    hasFailed: value('ActiveState') === 'failed',
    fileState: value('UnitFileState'),
    isBootRoot: list('Names').includes('default.target') || value('Id').endsWith('.device'),
    isPacemakerResource: value('DropInPaths').includes('/50-pacemaker.conf'),
    starters: starterKeys.flatMap(list),
  };
}

/**
 * Whether the unit is enabled, or a chain of other units leads to it from one that is.
 *
 * @returns null if systemd does not answer
 */
export async function startsAtBoot(unit: Unit, host: Host): Promise<boolean | null> {
  const seen = new Set([unit.id]);
  let candidates: readonly Unit[] | null = [unit];
  while (candidates !== null) {
    const usable: readonly Unit[] = candidates.filter(({ fileState }) => fileState !== 'masked');
    if (usable.some((it) => it.isBootRoot || it.fileState === 'enabled')) return true;
    const starters = await Promise.all(usable.map((it) => lastingStarters(it, host)));
    const unseen = starters.flat().filter((id) => !seen.has(id));
    if (unseen.length === 0) return false;
    for (const id of unseen) seen.add(id);
    candidates = await readUnits(unseen, host);
  }
  return null;
}

/** A reboot removes the links of `systemctl enable --runtime`. Generators give a unit the same state, but make their links again. */
async function lastingStarters({ id, fileState, starters }: Unit, host: Host): Promise<string[]> {
  if (fileState !== 'enabled-runtime') return [...starters];
  const links = await Promise.all(
    starters.map((starter) => host.read(`/run/systemd/system/${starter}.wants/${id}`)),
  );
  return starters.filter((_, at) => links[at] === null);
}
