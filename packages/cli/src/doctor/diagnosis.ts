import { setTimeout as sleep } from 'node:timers/promises';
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
  checkOnce,
  type Finding,
  failed,
  grantedBufferChecks,
  type Host,
  ok,
} from '@raftwall/daemon/host-checks';
import {
  type KeepalivedConf,
  KeepalivedConfError,
  readKeepalivedConf,
} from '@raftwall/keepalived/conf';
import { isNotSetUp, SET_UP } from '../advice.ts';
import { statusAfterElection } from '../election-wait.ts';
import { coverageChecks } from './coverage-checks.ts';
import { hasUnexplainedRisk, withHealth } from './health-checks.ts';
import { pathChecks, surveyChecks } from './member-checks.ts';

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
  readonly pause?: Pause;
}

type Pause = (ms: number) => Promise<void>;

/** No alarm waits longer. */
const alarmWaitMsMax = 10_000;
const pollMs = 200;

/**
 * Looks at everything that can be looked at from here. Each part needs as little as it can: what the files say is checked without
 * a daemon, what the daemon says without files.
 */
export async function diagnose(
  options: DiagnosisOptions,
  { host, clientFor, pause = sleep }: DiagnosisDependencies,
): Promise<readonly Finding[]> {
  const { loaded, findings } = await readConfig(options.configFile, host);
  const config = loaded?.config ?? null;
  const { status, findings: ofDaemon } = await daemonChecks(clientFor(config), pause);
  const { conf, findings: ofKeepalived } = readKeepalived(options, config);
  const ofHost = await checkOnce({ config, conf, status }, host);
  if (config === null && status === null && isNotSetUp(options.configFile)) {
    return [notSetUp(options.configFile), ...ofHost];
  }
  const all = [...findings, ...ofKeepalived, ...ofHost, ...ofDaemon];
  return status === null ? all : withHealth(all, status, config?.node.id);
}

function notSetUp(file: string): Finding {
  return failed('config-invalid', 'raftwall', {
    found: `${file} does not exist, and raftwalld does not answer`,
    meaning: 'this machine is not set up, unless the file is elsewhere (--config)',
    remedy: SET_UP,
  });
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
    return { loaded: null, findings: [failed('config-invalid', 'raftwall', trouble)] };
  }
  try {
    const loaded = await withSettingsCopy(parseConfig(text, file));
    return { loaded, findings: [ok('config.file', `${file} is valid`)] };
  } catch (cause) {
    if (!(cause instanceof ConfigError)) throw cause;
    const findings = cause.faults.map((fault) =>
      failed('config-invalid', 'raftwall', {
        found: formatFault(fault),
        meaning: 'raftwalld does not start with it',
        remedy: `fix ${file}, and check it with raftwalld --check`,
      }),
    );
    return { loaded: null, findings };
  }
}

function readKeepalived(
  { keepalivedFile, keepalivedId }: DiagnosisOptions,
  config: LoadedConfig['config'] | null,
): { readonly findings: readonly Finding[]; readonly conf: KeepalivedConf | null } {
  if (!config?.vrrp || config.node.witness) return { findings: [], conf: null };
  try {
    return { findings: [], conf: readKeepalivedConf(keepalivedFile, keepalivedId) };
  } catch (cause) {
    if (!(cause instanceof KeepalivedConfError)) throw cause;
    const trouble = {
      found: cause.message,
      meaning: 'the configurations of raftwalld and keepalived were not compared',
      remedy: 'fix the file or give its path with --keepalived, and run doctor as root',
    };
    return { findings: [failed('config-invalid', 'keepalived', trouble)], conf: null };
  }
}

async function daemonChecks(
  client: AdminClient,
  pause: Pause,
): Promise<{ readonly findings: readonly Finding[]; readonly status: NodeStatus | null }> {
  try {
    const { quorum } = await statusAfterElection(client, pause);
    // A survey makes the active nodes count their flows again, so the status is read after it.
    const report = quorum ? await survey(client) : null;
    const status = await explainedStatus(client, pause);
    const findings = [
      ok('daemon.reachable', `raftwalld of ${status.node} answers (version ${status.version})`),
      ...coverageChecks(status),
      ...pathChecks(status),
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
    return { findings: [failed('daemon-unreachable', null, trouble)], status: null };
  }
}

/** The verdict turns before the alarm names its cause, so this waits for the cause, or for the risk to pass. */
async function explainedStatus(client: AdminClient, pause: Pause): Promise<NodeStatus> {
  for (let waitedMs = 0; ; waitedMs += pollMs) {
    const status = await client.status();
    const isPending =
      status.members.length > 1 && status.health.severity !== 'error' && hasUnexplainedRisk(status);
    if (!isPending || waitedMs >= alarmWaitMsMax) return status;
    await pause(pollMs);
  }
}

function surveyFindings(report: SurveyReport | null, status: NodeStatus): Finding[] {
  if (report !== null) return [...surveyChecks(report, status), ...grantedBufferChecks(report)];
  const trouble = {
    found: 'the settings of the members could not be collected',
    meaning: 'they were not compared',
    remedy: 'start raftwalld on a majority of the members, and check the member link',
  };
  return [failed('check-skipped', 'survey', trouble)];
}

/** Null if it is refused, as it is without a quorum. */
async function survey(client: AdminClient): Promise<SurveyReport | null> {
  return await client.survey().catch((cause: unknown) => {
    if (cause instanceof RefusedError) return null;
    throw cause;
  });
}
