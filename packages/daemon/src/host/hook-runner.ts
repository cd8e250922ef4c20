import { spawn } from 'node:child_process';
import type { FailoverManager, HookCall } from '@raftwall/replicator';
import type { FailoverOptions } from '../config/failover-options.ts';
import { ProcessGroup } from '../runtime/process-group.ts';

const stderrLengthMax = 1_000;
/** A background process of the hook may keep its stderr open. */
const stderrWaitMs = 100;
const childPollMs = 20;
/** A shorter argument is no secret. */
const secretLengthMin = 8;

/** Runs `failover.hook`. A call includes its background processes, because they may still move the traffic. */
export class HookRunner implements FailoverManager {
  readonly #options: FailoverOptions;
  #group: ProcessGroup | null = null;

  constructor(options: FailoverOptions) {
    this.#options = options;
  }

  get timeoutMs(): number {
    return this.#options.hook === null ? 0 : this.#options.timeoutMs;
  }

  run({ action, node, active, epoch }: HookCall): Promise<void> {
    const { hook, timeoutMs } = this.#options;
    const [file, ...args] = hook ?? [];
    if (file === undefined) return Promise.resolve();
    const { NOTIFY_SOCKET, ...inherited } = process.env;
    const env = {
      ...inherited,
      RAFTWALL_NODE: node,
      RAFTWALL_ACTIVE: active,
      RAFTWALL_EPOCH: `${epoch}`,
    };
    let timer: NodeJS.Timeout;
    let poll: NodeJS.Timeout;
    return new Promise<void>((resolve, reject) => {
      // In its own process group, so that its children are killed too.
      const child = spawn(file, [...args, action], {
        env,
        detached: true,
        stdio: ['ignore', 'ignore', 'pipe'],
      });
      let stderr = '';
      const fail = (cause: string): void => {
        const line = withoutArguments(stderr.trim().split('\n').at(-1)!, args);
        reject(new Error(`${file} ${cause}${line ? `: ${line}` : ''}`));
      };
      const group = child.pid === undefined ? null : new ProcessGroup(child.pid);
      this.#group = group;
      const finish = (): void => {
        if (child.exitCode === 0 && group?.isEmpty) resolve();
      };
      poll = setInterval(finish, childPollMs);
      timer = setTimeout(() => {
        // A process that outlives a successful hook for so long is a service.
        if (child.exitCode === 0) return resolve();
        group?.kill();
        fail(`did not finish within ${timeoutMs} ms`);
      }, timeoutMs);
      child.on('error', ({ code }: NodeJS.ErrnoException) =>
        fail(`could not be started (${code})`),
      );
      child.on('exit', (code, signal) => {
        if (code === 0) return finish();
        group?.kill();
        setTimeout(fail, stderrWaitMs, `exited with ${code ?? signal}`);
      });
      child.stderr.setEncoding('utf8').on('data', (text: string) => {
        stderr = (stderr + text).slice(-stderrLengthMax);
      });
    }).finally(() => {
      clearTimeout(timer);
      clearInterval(poll);
      this.#group?.release();
      this.#group = null;
    });
  }

  /** Kills a hook that is running. */
  stop(): void {
    this.#group?.kill();
  }
}

/** An argument may be a token, and the message reaches the status of all members. */
function withoutArguments(line: string, args: readonly string[]): string {
  return args
    .filter((it) => it.length >= secretLengthMin)
    .reduce((text, it) => text.replaceAll(it, '(hidden)'), line);
}
