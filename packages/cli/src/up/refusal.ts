import type { DaemonConfig } from '@raftwall/daemon/config';
import { ask, NOT_A_MEMBER, SetupRefusal } from '@raftwall/daemon/setup';
import { CommandError } from '../errors.ts';
import { refusalIn } from '../setup/blockers.ts';
import { contactOf, daemonState, statusWithin } from './daemon-state.ts';

/** Two members may refuse each other for a moment while one is replaced. */
const refusedMsMax = 5_000;

/** @throws {CommandError} If this machine has the data of a member, but the cluster refuses it. */
export async function requireAccepted(config: DaemonConfig): Promise<void> {
  const state = await daemonState(config);
  const status = state.kind === 'member' ? state.status : null;
  if (status?.quorum && status.members.some(({ id }) => id === status.node)) return;
  await requireCertificateAccepted(config);
  const refusal = status && refusalIn(status);
  if (!refusal) return;
  if (await statusWithin(config, refusedMsMax, (it) => refusalIn(it) === undefined)) return;
  throw new CommandError(refusal.message, refusal.remedy);
}

/** This needs no running raftwalld. Only an answer from a certificate of the cluster's CA counts. */
async function requireCertificateAccepted(config: DaemonConfig): Promise<void> {
  const own = config.node.id;
  const others = config.cluster.members.filter(({ id }) => id !== own);
  const answers = await Promise.all(
    others.map(async ({ id, address }) => {
      try {
        await ask(contactOf(config, id, address), 'settings', {});
        return { id, isAccepted: true };
      } catch (error) {
        const isRefused = error instanceof SetupRefusal && error.message === NOT_A_MEMBER;
        return isRefused ? { id, isAccepted: false } : null;
      }
    }),
  );
  const refuser = answers.find((it) => it !== null);
  if (!refuser || answers.some((it) => it?.isAccepted)) return;
  throw new CommandError(
    `${refuser.id} refuses ${own}: it was removed from the cluster, or its certificate is not valid`,
    `Check raftwall members on ${refuser.id}. To join again, stop keepalived and raftwalld here, and run raftwall reset --yes and raftwall up.`,
  );
}
