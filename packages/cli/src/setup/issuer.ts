import { randomBytes } from 'node:crypto';
import { oneLine } from '@raftwall/admin-api/client';
import {
  ask,
  type ClusterSecrets,
  type Contact,
  certificatesIn,
  type Endpoint,
  type Offer,
  parseJoinToken,
  pinOf,
  SetupRefusal,
} from '@raftwall/daemon/setup';
import { CommandError } from '../errors.ts';
import { cleanToken } from './token-input.ts';
import type { Undo } from './undo.ts';

const newToken = 'Create a new token with raftwall token create on a member, and copy all of it.';

/** The member that created a join token, as the joining node talks to it. */
export class Issuer {
  readonly caPin: string;
  readonly #applicant: { readonly token: string; readonly id: string; readonly address: string };
  readonly #name: string;
  readonly #receipt = randomBytes(16).toString('hex');
  #contact: Contact;

  /** @throws {CommandError} If `token` is no join token. */
  constructor(pasted: string, id: string, own: Endpoint) {
    const token = cleanToken(pasted);
    if (token === '') throw new CommandError('no join token was given', newToken);
    const fields = parseJoinToken(token);
    if (fields === null) {
      throw new CommandError(
        'the token is wrong: it does not have the form of a join token',
        newToken,
      );
    }
    const { host, port, text } = fields.issuer;
    this.caPin = fields.caPin;
    this.#applicant = { token, id, address: own.text };
    this.#name = text;
    // The interface of a link-local address has another name on each machine.
    const local = host.replace(/%.*/, (zone) => /%.*/.exec(own.host)?.[0] ?? zone);
    this.#contact = { host: local, port, tls: { rejectUnauthorized: false } };
  }

  /** Checks the token without using it up. The token is sent only to a member of the CA that it pins. @throws {CommandError} */
  async inspect(): Promise<Offer> {
    const bundle = await this.#explained(ask(this.#contact, 'ca', {}));
    const ca = certificatesIn(String(bundle)).find((it) => pinOf(it) === this.caPin);
    if (ca === undefined) {
      const problem = `the token is wrong, or is for another cluster: ${this.#name} has another CA`;
      throw new CommandError(problem, newToken);
    }
    this.#contact = { ...this.#contact, tls: { ca: ca.toString(), rejectUnauthorized: true } };
    return await this.#explained(ask(this.#contact, 'inspect', this.#applicant));
  }

  /** Uses the token, and makes this node a learner. Call `inspect` first. */
  enroll(): Promise<ClusterSecrets> {
    const request = { ...this.#applicant, receipt: this.#receipt };
    return this.#explained(ask(this.#contact, 'enroll', request));
  }

  /** The undo removes this node from the cluster, and makes the token valid again. It may run twice. */
  withdrawOn(undo: Undo): void {
    undo.add(`on a member: raftwall members remove ${this.#applicant.id}`, () =>
      ask(this.#contact, 'withdraw', { receipt: this.#receipt }),
    );
  }

  async #explained<T>(answer: Promise<T>): Promise<T> {
    try {
      return await answer;
    } catch (cause) {
      const text = oneLine((cause as Error).message).trim();
      if (cause instanceof SetupRefusal) {
        const next = /token/.test(text) ? newToken : 'Check raftwall status on that member.';
        throw new CommandError(`${this.#name} refused: ${text}`, next, { cause });
      }
      const next = `Check that raftwalld runs there, that its rules accept TCP from this machine, and that the clocks agree.`;
      throw new CommandError(
        `cannot connect to ${this.#name}, which the token names: ${text}`,
        next,
        { cause },
      );
    }
  }
}
