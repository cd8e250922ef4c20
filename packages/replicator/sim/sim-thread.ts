import type { Random } from 'raft-ts/testing';
import { DataLoop, type DataPorts } from '../src/replication/data-thread/data-loop.ts';
import type {
  DataChannel,
  FromDataThread,
} from '../src/replication/data-thread/messages/channel.ts';
import type { DataSetup } from '../src/replication/data-thread/setup.ts';

const delayMsMax = 0.5;
/** Either thread is sometimes busy for longer. */
const stallChance = 0.01;
export const stallMsMax = 20;

class SeededLoop extends DataLoop {
  protected override readonly setup: DataSetup;

  constructor(ports: DataPorts, setup: DataSetup) {
    super(ports);
    this.setup = setup;
  }
}

/** A data thread as raftwalld runs it: its messages to and from the node take time, and keep their order. */
export function simThread(
  ports: Omit<DataPorts, 'post'>,
  random: Random,
  setup: DataSetup,
): DataChannel {
  const pipe = <Message>(deliver: (message: Message) => void) => {
    const queue: Message[] = [];
    return (message: Message): void => {
      if (queue.push(message) > 1) return;
      const msMax = random.chance(stallChance) ? stallMsMax : delayMsMax;
      ports.clock.setTimer(random.between(0, msMax), () => {
        for (const it of queue.splice(0)) deliver(it);
      });
    };
  };
  let listener = (_: FromDataThread): void => {};
  const loop = new SeededLoop({ ...ports, post: pipe((message) => listener(message)) }, setup);
  return {
    post: pipe((message) => loop.onMessage(message)),
    listen: (it) => {
      listener = it;
    },
  };
}
