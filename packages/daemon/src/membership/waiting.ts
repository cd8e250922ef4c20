import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { listenNotReady } from '@raftwall/admin-api';
import { NO_CLUSTER_YET } from '@raftwall/admin-api/client';
import { readConfigFile } from '../config/config-file.ts';
import { fileFault } from '../config/fault.ts';
import type { DaemonConfig } from '../config/options.ts';
import { logName, memberStateNames } from '../config/state-names.ts';
import { messageOf } from '../runtime/failure-text.ts';
import type { Logger } from '../runtime/logger.ts';
import { ask, type BlankNode } from '../setup/exchange.ts';
import {
  askListedNodes,
  blankNodeOf,
  contactBySecret,
  type FormationStep,
  formationStepOf,
  listedAddress,
} from '../setup/formation.ts';
import { localKeysFile } from '../setup/local-keys.ts';
import { readSecretKey } from '../setup/secret.ts';
import { openBlankPort } from './blank-port.ts';
import { otherOwnerOf } from './duplicate-address.ts';
import { storeJoin, storeMembership } from './join-files.ts';

export interface WaitingDependencies {
  readonly logger: Pick<Logger, 'info' | 'warn'>;
  /** The ports are open, or the reason for the wait has changed. */
  readonly onWaiting: (text: string) => Promise<void>;
  readonly stop: AbortSignal;
}

/** The node as its files describe it. */
interface Blank {
  readonly config: DaemonConfig;
  readonly key: Buffer;
}

const roundMs = 1_000;

/** Thrown when this node must not join. `message` is for the operator. */
export class ConflictError extends Error {
  override readonly name = 'ConflictError';
  readonly code = 'RAFTWALL_MEMBER_CONFLICT';
}

/** The first phase of a node that has a secret and no data: it waits until it can join the cluster, or form it. */
export class Waiting {
  readonly #file: string;
  readonly #dependencies: WaitingDependencies;
  #text = waitingText([], 'It is asking the other members.');

  /** @param file The configuration. A change of it, or of the secret, counts at once. */
  constructor(file: string, dependencies: WaitingDependencies) {
    this.#file = file;
    this.#dependencies = dependencies;
  }

  /**
   * Resolves when the files are those of a member, or after `stop`.
   * @throws {ConfigError} If `raftwall up` has not prepared the node.
   * @throws {ConflictError} If a running member has its id or address.
   */
  async run(): Promise<void> {
    for (let isOver = false; !isOver; ) {
      const blank = await this.#read();
      const own = blankNodeOf(blank.config, randomBytes(16).toString('hex'));
      const closeSocket = await listenNotReady(blank.config.api.socket, () => this.#text);
      try {
        const closePort = await openBlankPort(blank.config, own, blank.key);
        isOver = await this.#untilChange(blank, own).finally(closePort);
      } finally {
        await closeSocket();
      }
    }
  }

  /** @returns false if the files have changed. */
  async #untilChange(blank: Blank, own: BlankNode): Promise<boolean> {
    const { stop, onWaiting } = this.#dependencies;
    await onWaiting(this.#text);
    while (!stop.aborted) {
      const formation = formationStepOf(own, await askListedNodes(blank.config, blank.key));
      if (stop.aborted) break;
      // A file with an error, as during an edit, is no change.
      if (!isDeepStrictEqual(await this.#read().catch(() => blank), blank)) return false;
      if (await this.#follow(formation, blank, own)) {
        await storeMembership(blank.config);
        break;
      }
      await sleep(roundMs, undefined, { signal: stop }).catch(() => undefined);
    }
    return true;
  }

  /** @returns Whether the node has a cluster now. */
  async #follow(formation: FormationStep, blank: Blank, own: BlankNode): Promise<boolean> {
    if (formation.kind === 'join') return await this.#join(formation, blank, own);
    if (formation.kind === 'conflict') return await giveUp(blank, formation.reason);
    if (formation.kind !== 'form')
      return await this.#report(formation.waitingFor, formation.reason);
    this.#dependencies.logger.info('No listed member has a cluster, so this node forms it');
    return true;
  }

  async #join(
    { member, isOnlyMember }: Extract<FormationStep, { kind: 'join' }>,
    blank: Blank,
    { id, runId }: BlankNode,
  ): Promise<boolean> {
    const { config, key } = blank;
    const address = listedAddress(config, id)!;
    const owner = member.knowsId ? await otherOwnerOf(address.host) : null;
    if (owner !== null) {
      const next = `Give this machine another id and address, or switch the old ${id} off.`;
      return await giveUp(blank, `The machine ${owner} has ${address.host} too. ${next}`);
    }
    const target = { id: member.id, address: listedAddress(config, member.id)! };
    const request = { id, address: address.text, runId, isOnlyMember };
    const answer = await ask(contactBySecret(config, target, key), 'admit', request).catch(
      (error: unknown) => this.#report([member.id], messageOf(error)),
    );
    if (answer === false) return false;
    await storeJoin(config, answer);
    this.#dependencies.logger.info(`${member.id} has admitted this node to the cluster`);
    return true;
  }

  async #report(waitingFor: readonly string[], reason: string): Promise<false> {
    const text = waitingText(waitingFor, reason);
    if (text === this.#text) return false;
    this.#text = text;
    this.#dependencies.logger.warn({ waitingFor }, text);
    await this.#dependencies.onWaiting(text);
    return false;
  }

  async #read(): Promise<Blank> {
    const { config } = await readConfigFile(this.#file);
    const { dataDir } = config.node;
    const others = memberStateNames.filter((name) => name !== logName);
    const left = others.map((name) => join(dataDir, name)).find(existsSync);
    if (left !== undefined)
      throw fileFault(
        `is for a node that has ${left}, but no Raft log. Run raftwall reset --yes, and then raftwall up`,
      );
    const key = await readSecretKey(dataDir);
    if (key === null || !config.peers.secretFile || !existsSync(localKeysFile(dataDir)))
      throw fileFault('is for a node that is not set up yet. Run raftwall up');
    return { config, key };
  }
}

/** Without its file, the node cannot take the member's place later, as during that member's next reboot. */
async function giveUp({ config }: Blank, reason: string): Promise<never> {
  await rm(localKeysFile(config.node.dataDir), { force: true });
  throw new ConflictError(`${reason} Then run raftwall up again.`);
}

function waitingText(waitingFor: readonly string[], reason: string): string {
  const names = waitingFor.length > 0 ? `, and waits for ${waitingFor.join(', ')}` : '';
  return `${NO_CLUSTER_YET}${names}. ${reason}`;
}
