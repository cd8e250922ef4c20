import { FlowKeyProbe } from '@raftwall/flow-table';
import type { KeyQueue } from '../../flows/key-queue.ts';
import type { ApplierOptions } from '../../options.ts';
import { Injector, type InjectorDependencies } from './injector.ts';

type Add = 'addExcuse' | 'addDelete' | 'addUpsert' | 'addRearm';

/** Sends queued keys to the kernel. It fills a batch while the kernel works on those before. */
export class InjectorPool {
  readonly #messagesMax: number;
  readonly #injectors: readonly Injector[];
  readonly #probe = new FlowKeyProbe();

  constructor(options: ApplierOptions, dependencies: InjectorDependencies) {
    this.#messagesMax = options.batchMessagesMax;
    this.#injectors = Array.from(
      { length: options.batchesInFlightMax },
      () => new Injector(options, dependencies),
    );
  }

  /**
   * Resolves when all batches are answered.
   *
   * @param deletes go first, whenever they are queued. A row is read in its turn, so it may be of a deleted flow's next connection by then.
   */
  async send(queue: KeyQueue, count: number, add: Add, deletes?: KeyQueue): Promise<void> {
    const inFlight: Promise<void>[] = [];
    try {
      for (let left = count, batch = 0; left > 0; batch += 1) {
        if (inFlight.length === this.#injectors.length) await inFlight.shift();
        const injector = this.#injectors[batch % this.#injectors.length]!;
        injector.begin();
        while (injector.count < this.#messagesMax && deletes?.shift(this.#probe))
          injector.addDelete(this.#probe);
        for (; left > 0 && injector.count < this.#messagesMax; left -= 1) {
          if (queue.shift(this.#probe)) injector[add](this.#probe);
        }
        const sent = injector.send();
        // It may fail before it is awaited.
        sent.catch(() => undefined);
        inFlight.push(sent);
      }
      await Promise.all(inFlight);
    } finally {
      await Promise.allSettled(inFlight);
    }
  }
}
