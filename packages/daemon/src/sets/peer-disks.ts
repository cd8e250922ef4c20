import { formats, type PeerCalls, topic } from '@raftwall/replicator';
import { type PackedSets, SetTable } from '@raftwall/replicator/sets';

/** The sets as of a committed log index. */
export interface TableAt {
  readonly table: SetTable;
  readonly index: number;
}

export interface OwnDisk {
  applied(): TableAt;
  hasUncommitted(): boolean;
}

interface Summary {
  readonly index: number;
  readonly version: string;
  readonly hasUncommitted: boolean;
}

export const diskSummary = topic('set-disk', formats.none, formats.json<Summary>());

/** A part of the encoded table. The last one ends with a newline. */
export const tablePage = topic<[index: number, page: number], string>(
  'set-table',
  formats.words(formats.number),
  formats.text,
);

const pageLength = 512 * 1024;
const pagesMax = 128;
const pageTimeoutMs = 3_000;
const textKeptMs = 10_000;
/** Enough for an election and the commits. */
const commitWaitMs = 8_000;

/** Finds newer sets on the disks of the members that a starting node can reach. It needs no quorum. */
export class PeerDisks {
  readonly #calls: PeerCalls;
  readonly #own: OwnDisk;
  #summaries: readonly (Summary & { readonly id: string })[] = [];
  #hadQuorum = false;
  #awaitedUntilMs: number | null = null;
  #served: { readonly index: number; readonly text: string } | null = null;

  constructor(calls: PeerCalls, own: OwnDisk) {
    this.#calls = calls;
    this.#own = own;
    calls.serve(diskSummary, () => this.#summary());
    calls.serve(tablePage, ([index, page]) => this.#page(index, page));
  }

  /** A member has saved changes that the log may lack, and may commit them in a moment. */
  get isCommitAwaited(): boolean {
    return performance.now() < (this.#awaitedUntilMs ?? 0);
  }

  async ask(peers: readonly string[], hasQuorum: boolean): Promise<void> {
    const answers = await Promise.all(
      peers.map(async (id) => {
        const summary = await this.#calls.ask(id, diskSummary, undefined);
        return summary === null ? [] : [{ ...summary, id }];
      }),
    );
    this.#summaries = answers.flat().sort((a, b) => b.index - a.index);
    if (!this.#summaries.some((it) => it.hasUncommitted)) this.#awaitedUntilMs = null;
    else if (this.#awaitedUntilMs === null || (hasQuorum && !this.#hadQuorum))
      this.#awaitedUntilMs = performance.now() + commitWaitMs;
    this.#hadQuorum ||= hasQuorum;
  }

  /** @returns null if the last `ask` has found no newer table, or if it could not be read */
  async fetchNewer(than: TableAt): Promise<TableAt | null> {
    const [newest] = this.#summaries;
    if (!newest || newest.index <= than.index || newest.version === versionOf(than.table))
      return null;
    const { id, index } = newest;
    let text = '';
    for (let page = 0; page < pagesMax && !text.endsWith('\n'); page += 1) {
      const part = await this.#calls.ask(id, tablePage, [index, page], {
        timeoutMs: pageTimeoutMs,
      });
      if (part === null) return null;
      text += part;
    }
    try {
      return { table: decodeTable(text), index };
    } catch {
      return null;
    }
  }

  #summary(): Summary {
    const { table, index } = this.#own.applied();
    const hasUncommitted = this.#own.hasUncommitted();
    return { index, version: versionOf(table), hasUncommitted };
  }

  #page(wantedIndex: number, page: number): string | undefined {
    if (this.#served?.index !== wantedIndex) {
      const { table, index } = this.#own.applied();
      if (index !== wantedIndex) return undefined;
      this.#served = { index, text: encodeTable(table) };
      setTimeout(() => {
        this.#served = null;
      }, textKeptMs).unref();
    }
    const start = page * pageLength;
    return this.#served.text.slice(start, start + pageLength);
  }
}

/** Changes with every batch. */
function versionOf({ writers }: SetTable): string {
  return [...writers.values()].map(({ run, sequence }) => `${run} ${sequence}`).join();
}

function encodeTable(table: SetTable): string {
  const [times, writers, sets] = table.pack();
  const texts = sets.map(([id, forgottenIndex, rows]) => [
    id,
    forgottenIndex,
    Buffer.from(rows).toString('base64'),
  ]);
  return `${JSON.stringify([times, writers, texts])}\n`;
}

function decodeTable(text: string): SetTable {
  type Encoded = [PackedSets[0], PackedSets[1], [string, number, string][]];
  const [times, writers, texts] = JSON.parse(text) as Encoded;
  const sets = texts.map(
    ([id, forgottenIndex, rows]) => [id, forgottenIndex, Buffer.from(rows, 'base64')] as const,
  );
  return new SetTable([times, writers, sets]);
}
