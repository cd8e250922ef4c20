import { setTimeout as sleep } from 'node:timers/promises';
import { AdminClient, NodeTransport, UnreachableError } from '@raftwall/admin-api/client';
import type { DaemonConfig } from '@raftwall/daemon/config';
import { findUnloadedEdit } from '@raftwall/daemon/setup';
import { CommandError } from '../errors.ts';
import { blockerIn } from './blockers.ts';
import type { Machine } from './machine.ts';
import type { Plan } from './plan.ts';
import { failureOf, type Services } from './services.ts';
import type { Undo } from './undo.ts';

const seeLog = 'See journalctl -u raftwalld.';
const pollMs = 200;
const answerTimeoutMs = 30_000;
const readyTimeoutMs = 600_000;
/** The members learn of a new one, or of changed rules, one after the other. They differ meanwhile. */
const failingMsMax = 8_000;

/** One run of a plan. */
export interface Execution {
  readonly plan: Plan;
  readonly machine: Machine;
  readonly undo: Undo;
  readonly signal: AbortSignal;
  readonly report: (line: string) => void;
}

export function clientOf({ api }: DaemonConfig): AdminClient {
  return new AdminClient(new NodeTransport({ socketPath: api.socket }));
}

export function usesKeepalived({ vrrp, node }: DaemonConfig): boolean {
  return vrrp !== null && !node.witness;
}

/** A trial only follows the VIPs. */
export function editsKeepalived(config: DaemonConfig): boolean {
  return usesKeepalived(config) && config.kernel.apply;
}

/** keepalived's own errors about its files, line by line. */
export async function keepalivedErrors({
  keepalivedFile,
  keepalivedId,
}: Machine): Promise<readonly string[]> {
  const id = keepalivedId === undefined ? [] : ['--config-id', keepalivedId];
  const args = ['--config-test', '--use-file', keepalivedFile, ...id];
  return (await failureOf('keepalived', args))?.split('\n') ?? [];
}

/**
 * Resolves when this node is a voter and ready. Until then keepalived has its old configuration, so the VIPs stay.
 * @returns null, or the error that keeps a joining firewall from becoming ready
 * @throws {CommandError} If waiting does not help for another reason.
 */
export async function waitUntilReady({ plan, signal, report }: Execution): Promise<string | null> {
  const client = clientOf(plan.config);
  const startMs = performance.now();
  let [answeredMs, shownMs, passingMs] = [startMs, startMs, startMs];
  for (;;) {
    const status = await client.status().catch((error: unknown) => {
      const isStarting = performance.now() - answeredMs < answerTimeoutMs;
      if (error instanceof UnreachableError && isStarting) return null;
      throw new CommandError((error as Error).message, seeLog);
    });
    if (status !== null) {
      const isVoter = status.members.some((it) => it.id === status.node && it.role !== 'learner');
      if (isVoter && (status.witness || !plan.config.kernel.apply ? status.quorum : status.ready))
        return null;
      answeredMs = performance.now();
      const [failure, blocker] = [status.joinFailure, blockerIn(status)];
      if (failure === undefined && blocker === undefined) passingMs = answeredMs;
      else if (answeredMs - passingMs > failingMsMax) {
        if (failure !== undefined) return failure;
        throw new CommandError(
          `the node cannot become ready: ${blocker!.message}`,
          blocker!.remedy,
        );
      }
      const lost = status.members.find((it) => it.connectionError);
      const connection = lost && `${lost.id}: ${lost.connectionError}`;
      const reason =
        blocker?.message ??
        failure ??
        connection ??
        status.notReadyReason ??
        'it is still a learner';
      if (answeredMs - startMs > readyTimeoutMs)
        throw new CommandError(`the node is not ready: ${reason}`, seeLog);
      if (answeredMs - shownMs > 5_000) {
        const hint = plan.configChange === null ? '' : ' (Ctrl-C undoes the setup)';
        report(`Not ready yet${hint}: ${reason}`);
        shownMs = answeredMs;
      }
    }
    await sleep(pollMs, undefined, { signal });
  }
}

/** A reload keeps the VRRP state, and a restart would not. This is the last step, so nothing after it can need an undo. */
export async function activateKeepalived(
  services: Services,
  execution: Execution,
  isStale = execution.plan.keepalivedChanges.length > 0,
): Promise<void> {
  const { plan, undo, signal, report } = execution;
  const isActive = await services.isActive('keepalived');
  if (!isActive && execution.machine.isKeepalivedRunning) {
    throw new CommandError('keepalived runs, but not as a service', 'Use --no-start.');
  }
  await services.setEnabled('keepalived', true, undo);
  signal.throwIfAborted();
  if (!isActive) {
    report('Starting keepalived');
    await services.setActive('keepalived', true, undo);
  } else if (isStale || (await isReloadDue(plan.config))) {
    report('Reloading keepalived');
    await services.run('reload', 'keepalived');
  }
}

/** As after `--no-start`, after a setup that was killed, or after the operator has added a VIP. */
export async function isReloadDue(config: DaemonConfig): Promise<boolean> {
  if (config.vrrp && findUnloadedEdit(config.vrrp.fifo)?.isHarmless) return true;
  const { health, node } = await clientOf(config).status();
  return (
    health.problems.some(
      (it) => /^(fifo|track-file)-unused$/.test(it.code) && it.member === node,
    ) ?? false
  );
}

/** Waits, for a limited time, until keepalived's start or reload shows in the health that `doctor` reports. */
export async function settle(config: DaemonConfig): Promise<void> {
  const passing =
    /^(no-active-node|no-standby|not-ready|keepalived-stopped|keepalived-not-reloaded|fifo-unused|track-file-unused)$/;
  const deadlineMs = performance.now() + 4 * (config.vrrp?.advertIntervalMs ?? 1_000) + 4_000;
  while (performance.now() < deadlineMs) {
    const status = await clientOf(config)
      .status()
      .catch(() => null);
    if (!status?.health.problems.some(({ code }) => passing.test(code))) return;
    await sleep(pollMs);
  }
}

/** What the operator does where no service is started. */
export function manualSteps(
  { config, stopsConntrackd, configChange }: Plan,
  machine: Machine,
): string[] {
  const wait = `raftwall --socket ${config.api.socket} status --wait-ready 600`;
  const reload = 'Reload keepalived (SIGHUP), or start it. Do not restart it: that moves the VIPs.';
  return [
    ...(stopsConntrackd
      ? ['Stop and disable conntrackd. Beside raftwalld it breaks sessions.']
      : []),
    ...(configChange === null
      ? []
      : [
          `${configChange.before ? 'Restart' : 'Start'} the daemon: raftwalld --config ${machine.configFile}`,
        ]),
    ...(editsKeepalived(config) ? [`Wait until it is ready: ${wait}`, reload] : []),
    `Check the result: raftwall doctor --config ${machine.configFile} --keepalived ${machine.keepalivedFile}`,
  ];
}
