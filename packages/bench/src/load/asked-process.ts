import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { endProcess } from './end-process.ts';

/** A program of this folder in a process of its own, that answers one request after the other. */
export class AskedProcess<Request extends { kind: string }, Answer extends { kind: string }> {
  readonly #child: ChildProcess;

  /**
   * @param program Name of the compiled file, beside this one.
   * @param namespace Name of the network namespace in which it runs; by default this process's.
   */
  constructor(program: string, args: readonly string[], namespace?: string) {
    const options =
      namespace === undefined
        ? {}
        : { execPath: 'ip', execArgv: ['netns', 'exec', namespace, process.execPath] };
    this.#child = fork(fileURLToPath(new URL(program, import.meta.url)), [...args], options);
  }

  get pid(): number {
    return this.#child.pid!;
  }

  /** @throws {Error} If it fails or ends before it answers. */
  ask<K extends Request['kind'] & Answer['kind']>(
    request: Extract<Request, { kind: K }>,
  ): Promise<Extract<Answer, { kind: K }>> {
    const child = this.#child;
    return new Promise((resolve, reject) => {
      const onExit = (): void => reject(new Error(`process ${child.pid} has ended`));
      child.once('exit', onExit);
      child.once('message', (answer: Answer & { message?: string }) => {
        child.off('exit', onExit);
        if (answer.kind === 'failed') reject(new Error(answer.message));
        else resolve(answer as unknown as Extract<Answer, { kind: K }>);
      });
      child.send(request);
    });
  }

  end(): Promise<void> {
    return endProcess(this.#child);
  }
}
