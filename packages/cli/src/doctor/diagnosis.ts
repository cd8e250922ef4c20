import {
  type AdminClient,
  type NodeStatus,
  RefusedError,
  type SurveyReport,
  UnreachableError,
} from '@raftwall/admin-api/client';
import {
  ConfigError,
  formatFault,
  type LoadedConfig,
  parseConfig,
  withSettingsCopy,
} from '@raftwall/daemon/config';
import {
  certificateChecks,
  codeOf,
  configWarning,
  conntrackdChecks,
  error,
  type Finding,
  grantedBufferChecks,
  type Host,
  keepalivedChecks,
  keepalivedRealtimeChecks,
  keepalivedUserChecks,
  kernelChecks,
  ok,
  rulesetChecks,
  selinuxChecks,
  siteOf,
  warning,
  withOneIpvsFinding,
} from '@raftwall/daemon/host-checks';
import {
  type KeepalivedConf,
  KeepalivedConfError,
  readKeepalivedConf,
} from '@raftwall/daemon/keepalived-conf';
import { isNotSetUp, SET_UP } from '../advice.ts';
import { coverageChecks } from './coverage-checks.ts';
import { healthChecks } from './health-checks.ts';
import { surveyChecks } from './member-checks.ts';

export interface DiagnosisOptions {
  readonly configFile: string;
  readonly keepalivedFile: string;
  /** keepalived's `--config-id`, if it is not the short host name. */
  readonly keepalivedId?: string | undefined;
}

export interface DiagnosisDependencies {
  readonly host: Host;
  /** The daemon to ask, once its configuration is known. */
  readonly clientFor: (config: LoadedConfig['config'] | null) => AdminClient;
}

/**
 * Looks at everything that can be looked at from here. Each part needs as little as it can: what the files say is checked without
 * a daemon, what the daemon says without files.
 */
export async function diagnose(
  options: DiagnosisOptions,
  { host, clientFor }: DiagnosisDependencies,
): Promise<readonly Finding[]> {
  const { loaded, findings } = await readConfig(options.configFile, host);
  const config = loaded?.config ?? null;
  const isWitness = config?.node.witness === true;
  const daemon = await daemonChecks(clientFor(config));
  const isNew = config === null && daemon.status === null && isNotSetUp(options.configFile);
  const local = [
    ...(isNew ? [notSetUp(options.configFile)] : findings),
    ...(config === null ? [] : await certificateChecks(host, config)),
    ...(isWitness
      ? []
      : withOneIpvsFinding(await machineChecks(options, host, config, daemon.status))),
  ].map(withCode);
  if (isNew) return local;
  const own = daemon.status?.health?.problems.filter(({ member }) => member === config?.node.id);
  // The daemon makes the same checks. Its report is kept if it is worse than the local finding.
  const isRepeated = ({ check, code, severity, found }: Finding): boolean =>
    check === 'daemon.health' &&
    own?.some(({ message }) => message === found) === true &&
    local.some((it) => it.code === code && (it.severity === 'error' || severity !== 'error'));
  return [...local, ...daemon.findings.filter((it) => !isRepeated(it)).map(withCode)];
}

function notSetUp(file: string): Finding {
  return error('config.file', {
    found: `${file} does not exist, and raftwalld does not answer`,
    meaning: 'this machine is not set up, unless the file is elsewhere (--config)',
    remedy: SET_UP,
  });
}

function withCode(finding: Finding): Finding {
  const code = codeOf(finding);
  return code === undefined ? finding : { ...finding, code };
}

async function readConfig(
  file: string,
  host: Host,
): Promise<{ readonly loaded: LoadedConfig | null; readonly findings: readonly Finding[] }> {
  const text = await host.read(file);
  if (text === null) {
    const trouble = {
      found: `${file} cannot be read`,
      meaning: 'the configurations of raftwalld and keepalived were not compared',
      remedy: 'give its path with --config, and run doctor as root',
    };
    return { loaded: null, findings: [error('config.file', trouble)] };
  }
  try {
    const loaded = await withSettingsCopy(parseConfig(text));
    const warnings = loaded.warnings.map(configWarning);
    return { loaded, findings: [ok('config.file', `${file} is valid`), ...warnings] };
  } catch (cause) {
    if (!(cause instanceof ConfigError)) throw cause;
    const findings = cause.faults.map((fault) =>
      error('config.file', {
        found: formatFault(fault),
        meaning: 'raftwalld does not start with it',
        remedy: `fix ${file}, and check it with raftwalld --check`,
      }),
    );
    return { loaded: null, findings };
  }
}

async function machineChecks(
  options: DiagnosisOptions,
  host: Host,
  config: LoadedConfig['config'] | null,
  status: NodeStatus | null,
): Promise<Finding[]> {
  const vrrp = config === null ? null : await vrrpChecks(options, host, config, status);
  const { elsewhere } = siteOf(status, vrrp?.conf ?? null);
  return [
    ...(await kernelChecks(host, config)),
    ...(await rulesetChecks(host, config && { config, elsewhere })),
    ...(vrrp?.findings ?? []),
    ...(config === null ? [] : await conntrackdChecks(host, config)),
  ];
}

async function vrrpChecks(
  { keepalivedFile, keepalivedId }: DiagnosisOptions,
  host: Host,
  config: LoadedConfig['config'],
  status: NodeStatus | null,
): Promise<{ readonly findings: readonly Finding[]; readonly conf: KeepalivedConf | null }> {
  if (config.vrrp === null) return { findings: [], conf: null };
  try {
    const conf = readKeepalivedConf(keepalivedFile, keepalivedId);
    // A trial leaves keepalived.conf without raftwall's lines.
    if (!config.kernel.apply) return { findings: [], conf };
    const findings = [
      ...keepalivedChecks(conf, config, siteOf(status, conf).arePrioritiesKnown),
      ...(await keepalivedRealtimeChecks(conf, host)),
      ...(await keepalivedUserChecks(conf, config.vrrp, host)),
      ...(await selinuxChecks(
        [config.vrrp.fifo, ...config.vrrp.groups.map((it) => it.trackFile)],
        host,
      )),
    ];
    return { findings, conf };
  } catch (cause) {
    if (!(cause instanceof KeepalivedConfError)) throw cause;
    const trouble = {
      found: cause.message,
      meaning: 'the configurations of raftwalld and keepalived were not compared',
      remedy: 'fix the file or give its path with --keepalived, and run doctor as root',
    };
    return { findings: [error('keepalived.file', trouble)], conf: null };
  }
}

async function daemonChecks(
  client: AdminClient,
): Promise<{ readonly findings: readonly Finding[]; readonly status: NodeStatus | null }> {
  try {
    // A survey makes the active nodes count their flows again, so the status is read after it.
    const report = (await client.status()).quorum ? await survey(client) : null;
    const status = await client.status();
    const findings = [
      ok('daemon.reachable', `raftwalld of ${status.node} answers (version ${status.version})`),
      ...healthChecks(status),
      ...coverageChecks(status),
      ...surveyFindings(report, status),
    ];
    return { findings, status };
  } catch (cause) {
    if (!(cause instanceof UnreachableError)) throw cause;
    const trouble = {
      found: cause.message,
      meaning: 'raftwalld is not running or not reachable, so only this firewall was checked',
      remedy: 'systemctl start raftwalld, or give its socket with --socket',
    };
    return { findings: [error('daemon.reachable', trouble)], status: null };
  }
}

function surveyFindings(report: SurveyReport | null, status: NodeStatus): Finding[] {
  if (report !== null) return [...surveyChecks(report, status), ...grantedBufferChecks(report)];
  const trouble = {
    found: 'the settings of the members could not be collected',
    meaning: 'they were not compared',
    remedy: 'run doctor again when the cluster has a quorum',
  };
  return [warning('members.survey', trouble)];
}

/** Null if it is refused: without a quorum, or by a daemon that does not know the question. */
async function survey(client: AdminClient): Promise<SurveyReport | null> {
  return await client.survey().catch((cause: unknown) => {
    if (cause instanceof RefusedError) return null;
    throw cause;
  });
}
