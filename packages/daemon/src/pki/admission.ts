import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { type JoinToken, LimitedLog, RateLimit, type TokenCreator } from '@raftwall/admin-api';
import type { MemberChange } from '@raftwall/replicator';
import { Turns } from '@raftwall/replicator/tasks';
import { parseEndpoint } from '../config/net-fields.ts';
import { backupAddresses } from '../part-options.ts';
import { messageOf } from '../runtime/failure-text.ts';
import {
  type ClusterSettings,
  readSettings,
  withFreePriority,
  withRanksOf,
} from '../setup/cluster-settings.ts';
import {
  type Applicant,
  ask,
  type ClusterSecrets,
  type Exchanges,
  type MemberNode,
  type Offer,
  SetupRefusal,
} from '../setup/exchange.ts';
import { contactBySecret, listedAddress } from '../setup/formation.ts';
import { hashOf, idOf } from '../setup/join-token.ts';
import type { ApiTokenFile } from './api-token-file.ts';
import { contactOf, type EnrollmentContext } from './context.ts';
import type { JoinTokens } from './join-tokens.ts';
import { conflictOf, replacementObstacle } from './replacement.ts';

const badTokenLimit = { requestsPerSecondMax: 0.1, requestBurstMax: 5 };
/** Leadership may move during a change. */
const changeTriesMax = 5;
const promotionTriesMax = 20;
const retryMs = 500;

/** Creates join tokens, and adds the nodes that present one or have proved the secret. */
export class Admission {
  readonly #context: EnrollmentContext;
  readonly #tokens: JoinTokens;
  readonly #apiFile: ApiTokenFile;
  readonly #refusals: LimitedLog;
  readonly #badTokens = new RateLimit(badTokenLimit, () => performance.now());
  readonly #turns = new Turns();
  readonly #startedMs = performance.now();

  constructor(context: EnrollmentContext, tokens: JoinTokens, apiFile: ApiTokenFile) {
    this.#context = context;
    this.#tokens = tokens;
    this.#apiFile = apiFile;
    this.#refusals = new LimitedLog('refused joins', context.logger);
  }

  async createToken(ttlSeconds: number, by?: TokenCreator): Promise<JoinToken> {
    return await this.#tokens.create(await this.#voterAddress(), ttlSeconds, by);
  }

  async inspect(applicant: Applicant, ip: string): Promise<Offer> {
    await this.#check(applicant, ip);
    const { members } = this.#context.node.status();
    const voters = members.filter(({ role }) => role !== 'learner');
    return {
      settings: await this.#settings(),
      voters: voters.map(({ id, address, links }) => {
        const backups =
          links?.slice(1).map((it) => it.address) ??
          backupAddresses(this.#context.config()).get(id);
        return { id, address, ...(backups?.length ? { backupAddresses: backups } : {}) };
      }),
    };
  }

  enroll(request: Exchanges['enroll'][0], ip: string): Promise<Exchanges['enroll'][1]> {
    const { logger } = this.#context;
    const { token, id, address, receipt } = request;
    return this.#turns.take(async () => {
      // In this order, a CA that is replaced meanwhile fails the check.
      const secrets = await this.#secrets();
      await this.#check(request, ip);
      await this.#tokens.use(token, id, receipt);
      try {
        await this.#remove(id);
        await this.#change({ kind: 'add', id, address });
      } catch (error) {
        await this.#tokens.release(receipt);
        throw error;
      }
      await this.#tokens.noteAdded(receipt);
      logger.info({ audit: auditOf(request, ip) }, `Accepted a join token: ${id} is a learner`);
      return secrets;
    });
  }

  /** For a node that has proved the secret. */
  async hello({ id, address }: Exchanges['hello'][0]): Promise<MemberNode> {
    const status = this.#context.node.status();
    return {
      kind: 'member',
      id: status.node,
      hasQuorum: status.quorum,
      knowsId: status.members.some((it) => it.id === id),
      conflict: this.#conflictOf(id, address),
      settings: await this.#settings(),
    };
  }

  /**
   * Adds a node that has the secret. It takes the place of a lost member with its id.
   * @param requireSecret Returns the key that the node has proved, or throws if that is no longer valid.
   */
  admit(
    request: Exchanges['admit'][0],
    requireSecret: () => Promise<Buffer>,
    ip: string,
  ): Promise<Exchanges['admit'][1]> {
    const { node, logger } = this.#context;
    const { id, address, isOnlyMember } = request;
    return this.#turns.take(async () => {
      requireValid(request);
      // In this order, a CA that is replaced meanwhile fails the check.
      const secrets = await this.#secrets();
      await this.#requireBlankAtAddress(request, await requireSecret());
      const status = node.status();
      const facts = { isOnlyMember, uptimeMs: performance.now() - this.#startedMs };
      const refusal = this.#conflictOf(id, address) ?? replacementObstacle(status, id, facts);
      if (refusal !== null) throw new SetupRefusal(refusal);
      if (status.quorum) await this.#remove(id);
      else await node.changeMembers({ kind: 'remove', id, force: true });
      await this.#change({ kind: 'add', id, address });
      const isReplaced = status.members.some((it) => it.id === id);
      const outcome = isReplaced ? 'replaces the member with that id' : 'is a learner';
      logger.info({ audit: { ip, id, address } }, `Accepted the secret: ${id} ${outcome}`);
      return { ...secrets, settings: await this.#settings() };
    });
  }

  #conflictOf(id: string, address: string): string | null {
    const { config, node } = this.#context;
    const claim = { id, address, listedAddress: listedAddress(config(), id)?.text };
    return conflictOf(node.status(), claim);
  }

  /** If the applicant answers at the member's address, then the old member does not. */
  async #requireBlankAtAddress(request: Exchanges['admit'][0], key: Buffer): Promise<void> {
    const { id, address, runId } = request;
    const config = this.#context.config();
    const contact = contactBySecret(config, { id, address: parseEndpoint(address, 0)! }, key);
    const own = { id: config.node.id, address: config.node.listen.text };
    const found = await ask(contact, 'hello', own).catch((error: unknown) => {
      const cause = messageOf(error);
      throw new SetupRefusal(`${own.id} cannot connect to ${address}: ${cause}. Check the rules.`);
    });
    if (found.kind !== 'blank' || found.runId !== runId)
      throw new SetupRefusal(`Another node answers at ${address}.`);
  }

  async #secrets(): Promise<ClusterSecrets> {
    const { files } = this.#context;
    const [ca, caKey] = [await readFile(files.ca, 'utf8'), await readFile(files.caKey, 'utf8')];
    return { ca, caKey, apiTokens: this.#apiFile.text };
  }

  /** A used token is not enough for this: it may be in a shell's history. */
  withdraw(receipt: string, ip: string): Promise<null> {
    return this.#turns.take(async () => {
      const id = await this.#tokens.userOf(receipt);
      if (id === null) return null;
      await this.#remove(id);
      await this.#tokens.release(receipt);
      this.#context.logger.info({ audit: { id, ip } }, `The join of ${id} was undone`);
      return null;
    });
  }

  /** A witness has the settings only as they were at its own join, so it asks a firewall. */
  async #settings(): Promise<ClusterSettings> {
    const { config, node } = this.#context;
    const { node: ownId, members, groups } = node.status();
    const firewalls = members.filter(({ witness }) => !witness);
    const answers = await Promise.all(
      firewalls.map(async (member) => {
        if (!member.reachable || member.id === ownId) return null;
        return await ask(await contactOf(this.#context, member), 'settings', {}).catch(() => null);
      }),
    );
    const borrowed = config().node.witness ? answers.find((it) => it !== null) : null;
    const byId = new Map(firewalls.map(({ id }, i) => [id, answers[i] ?? null]));
    const readyOf = (id: string, group: number): number | undefined =>
      members.find((it) => it.id === id)?.vrrpPriorities?.[groups[group]?.name ?? '']?.ready;
    const settings = withRanksOf(borrowed ?? (await readSettings(config())), byId, readyOf);
    return withFreePriority(
      settings,
      firewalls.map(({ id }) => readyOf(id, 0)),
    );
  }

  /** A node that has just joined can be ready a moment before it is promoted. */
  async #voterAddress(): Promise<string> {
    for (let tries = 1; ; tries += 1) {
      const { node, members } = this.#context.node.status();
      const own = members.find(({ id }) => id === node);
      if (own !== undefined && own.role !== 'learner') return own.address;
      if (tries > promotionTriesMax) {
        throw new SetupRefusal(`${node} is not a voter. Create the token on a voter.`);
      }
      await sleep(retryMs);
    }
  }

  async #check(applicant: Applicant, ip: string): Promise<void> {
    const { token, id, address } = applicant;
    const problem = await this.#tokens.problemOf(token);
    if (problem !== null) {
      const isLimited = !this.#badTokens.take(ip);
      const text = isLimited ? `Too many bad tokens from ${ip}. Wait a minute.` : problem;
      this.#refusals.write(
        'warn',
        ip,
        { audit: auditOf(applicant, ip) },
        `Refused a join: ${text}`,
      );
      throw new SetupRefusal(text);
    }
    requireValid(applicant);
    for (const member of this.#context.node.status().members) {
      // A join that was killed leaves such a learner.
      const isLeftover = member.id === id && member.role === 'learner' && !member.reachable;
      if (isLeftover || (member.id !== id && member.address !== address)) continue;
      const remedy = `To replace it, run raftwall members remove ${member.id} first.`;
      throw new SetupRefusal(`${member.id} at ${member.address} is already a member. ${remedy}`);
    }
  }

  async #remove(id: string): Promise<void> {
    const { members } = this.#context.node.status();
    if (members.some((it) => it.id === id)) await this.#change({ kind: 'remove', id });
  }

  /** The leader makes the change. Taking leadership for it would move the traffic in most modes. */
  async #change(change: MemberChange): Promise<void> {
    const { node } = this.#context;
    for (let tries = 1; ; tries += 1) {
      const { node: own, leader, members } = node.status();
      const other = members.find(({ id }) => id === leader && id !== own);
      try {
        if (other === undefined) await node.changeMembers(change);
        else await ask(await contactOf(this.#context, other), 'change', change);
        return;
      } catch (error) {
        await sleep(retryMs);
        const isMember = node.status().members.some(({ id }) => id === change.id);
        if (isMember === (change.kind === 'add')) return;
        if (tries < changeTriesMax && node.status().quorum) continue;
        throw new SetupRefusal(`Could not ${change.kind} ${change.id}: ${messageOf(error)}`);
      }
    }
  }
}

function requireValid({ id, address }: Omit<Applicant, 'token'>): void {
  if (!/^[A-Za-z0-9][\w.-]{0,62}$/.test(id) || parseEndpoint(address, 0)?.text !== address)
    throw new SetupRefusal('The id or the address is not valid.');
}

function auditOf({ token, id, address }: Applicant, ip: string): object {
  const tokenHash = idOf(hashOf(token));
  return { ip, id: id.slice(0, 63), address: address.slice(0, 80), tokenHash };
}
