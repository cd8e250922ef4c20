import type { Random } from 'raft-ts/testing';
import { DataPath, type PathPorts } from '../src/data-thread/data-loop.ts';
import type { FromPath, PathChannel } from '../src/data-thread/messages/channel.ts';
import type { PathSetup } from '../src/data-thread/setup.ts';

const delayMsMax = 0.5;
/** Either thread is sometimes busy for longer. */
const stallChance = 0.01;
export const stallMsMax = 20;

class SeededPath extends DataPath {
  protected override readonly setup: PathSetup;

  constructor(ports: PathPorts, setup: PathSetup) {
    super(ports);
    this.setup = setup;
  }
}

/** A data path as raftwalld runs it: its messages to and from the node take time, and keep their order. */
export function simThread(
  ports: Omit<PathPorts, 'post'>,
  random: Random,
  setup: PathSetup,
): PathChannel {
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
  let listener = (_: FromPath): void => {};
  const path = new SeededPath({ ...ports, post: pipe((message) => listener(message)) }, setup);
  return {
    post: pipe((message) => path.onMessage(message)),
    listen: (it) => {
      listener = it;
    },
  };
}
