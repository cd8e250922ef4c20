import { type Finding, failed, ok, skipped } from '../host/finding.ts';
import type { Host } from '../host/host.ts';
import { scriptThatLoadsRules, scriptThatStarts } from './boot-scripts.ts';
import { type MemberSetup, type ServiceRole, serviceRolesOf } from './service-roles.ts';
import { hasSystemd, readUnits, startsAtBoot, type Unit } from './systemd-units.ts';

/** The next boot of this machine. */
export interface BootForecast {
  /** The services that will start. */
  readonly starting: readonly string[];
  /** The services that run now, and will not. */
  readonly failures: readonly Finding[];
  /** What only the operator can check, as sentences. A healthy site may have these. */
  readonly doubts: readonly string[];
}

type Part = Partial<BootForecast>;

const noSystemd = doubt(
  'The services were not checked, because systemd does not run here or does not answer. Check that they start at boot.',
);

export async function forecastBoot(setup: MemberSetup, host: Host): Promise<BootForecast> {
  if (!(await hasSystemd(host))) return merged([noSystemd]);
  const roles = await serviceRolesOf(setup, host);
  return merged(await Promise.all(roles.map((role) => forecastRole(role, host))));
}

/** The forecast as findings of `doctor`. A doubt is no warning. */
export async function serviceChecks(setup: MemberSetup, host: Host): Promise<Finding[]> {
  const { starting, failures, doubts } = await forecastBoot(setup, host);
  const passed = starting.length > 0 ? [`these start at boot: ${starting.join(', ')}`] : [];
  return [
    ...passed.map((text) => ok('services.boot', text)),
    ...doubts.map((text) => skipped('services.boot', text)),
    ...failures,
  ];
}

async function forecastRole(role: ServiceRole, host: Host): Promise<Part> {
  const names = role.services.map((it) => `${it}.service`);
  const units = await readUnits(names, host);
  if (units === null) return noSystemd;
  const results = await Promise.all(units.map((unit) => forecastUnit(unit, role, host)));
  const parts = results.filter((it) => it !== null);
  if (parts.length > 0 || role.job === undefined) return merged(parts);
  const script = role.name === 'rules' ? await scriptThatLoadsRules(host) : undefined;
  return doubt(
    `No known service ${role.job} at boot. Check that ${script ?? 'something else'} does.`,
  );
}

/** @returns null for a unit that this machine does not use */
async function forecastUnit(unit: Unit, role: ServiceRole, host: Host): Promise<Part | null> {
  const name = unit.id.replace(/\.service$/, '');
  const starts = await startsAtBoot(unit, host);
  if (starts === null) return noSystemd;
  if (starts && unit.hasFailed) {
    return doubt(`${name} has failed, and may fail at boot too. Read \`journalctl -u ${name}\`.`);
  }
  if (starts) return { starting: [name] };
  if (!unit.isRunning) return null;
  return unit.fileState === 'masked'
    ? masked(name, role)
    : await notEnabled(name, unit, role, host);
}

function masked(name: string, role: ServiceRole): Part {
  const found = `${name} runs now, but is masked, so it will not start at boot`;
  if (role.name === 'other') return doubt(`${found}. Check that this is intended.`);
  const remedy =
    role.name === 'guard'
      ? `systemctl unmask ${name}`
      : `systemctl unmask ${name} && systemctl enable ${name}`;
  return { failures: [failed('service-not-enabled', role.name, { found, remedy })] };
}

async function notEnabled(name: string, unit: Unit, role: ServiceRole, host: Host): Promise<Part> {
  // raftwalld starts the guards, and has its own finding.
  if (role.name === 'guard') return {};
  if (unit.isPacemakerResource) return { starting: [`${name} (through Pacemaker)`] };
  const found = `${name} runs now, but systemd will not start it at boot`;
  const script =
    (await scriptThatStarts(name, host)) ??
    (role.name === 'rules' ? await scriptThatLoadsRules(host) : undefined);
  if (script !== undefined) {
    return doubt(`${found}. Check that ${script} ${role.job ?? 'starts it'}.`);
  }
  // A static, generated or transient unit cannot be enabled, so another program has started it.
  const canBeEnabled = /^(disabled|indirect|linked|enabled-runtime)/.test(unit.fileState);
  if (role.name === 'other' || !canBeEnabled)
    return doubt(`${found}. Check that this is intended.`);
  const remedy = `systemctl enable ${name}`;
  return { failures: [failed('service-not-enabled', role.name, { found, remedy })] };
}

function doubt(text: string): Part {
  return { doubts: [text] };
}

function merged(parts: readonly Part[]): BootForecast {
  return {
    starting: parts.flatMap((it) => it.starting ?? []),
    failures: parts.flatMap((it) => it.failures ?? []),
    doubts: [...new Set(parts.flatMap((it) => it.doubts ?? []))],
  };
}
