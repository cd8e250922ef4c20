import { type ChildProcess, spawn } from 'node:child_process';

/** A program and its children. They are killed if raftwalld dies before `release`. */
export class ProcessGroup {
  readonly #id: number;
  readonly #guard: ChildProcess;

  constructor(id: number) {
    this.#id = id;
    // The kernel closes the pipe when raftwalld exits, also after SIGKILL.
    this.#guard = spawn('/bin/sh', ['-c', `read -r line || kill -s KILL -- -${id}`], {
      detached: true,
      stdio: ['pipe', 'ignore', 'ignore'],
    }).on('error', () => undefined);
  }

  get isEmpty(): boolean {
    return this.#signal(0) === 'ESRCH';
  }

  kill(): void {
    this.#signal('SIGKILL');
  }

  release(): void {
    this.#guard.kill('SIGKILL');
  }

  /** @returns the code of the error, if there is one */
  #signal(signal: NodeJS.Signals | 0): string | undefined {
    try {
      process.kill(-this.#id, signal);
      return undefined;
    } catch (error) {
      return (error as NodeJS.ErrnoException).code;
    }
  }
}
