import { spawn } from 'node:child_process';
import type { FailoverManager, HookCall } from '@raftwall/replicator';
import type { FailoverOptions } from './config/failover-options.ts';

const stderrLengthMax = 1_000;
/** A background process of the hook may keep its stderr open. */
const stderrWaitMs = 100;
/** A shorter argument is no secret. */
const secretLengthMin = 8;

/** Runs `failover.hook`. */
export class HookRunner implements FailoverManager {
  readonly #options: FailoverOptions;
  #kill: (() => void) | null = null;

  constructor(options: FailoverOptions) {
    this.#options = options;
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
      this.#kill = () => process.kill(-child.pid!, 'SIGKILL');
      timer = setTimeout(() => {
        this.stop();
        fail(`did not finish within ${timeoutMs} ms`);
      }, timeoutMs);
      child.on('error', ({ code }: NodeJS.ErrnoException) =>
        fail(`could not be started (${code})`),
      );
      child.on('exit', (code, signal) => {
        if (code === 0) resolve();
        else setTimeout(fail, stderrWaitMs, `exited with ${code ?? signal}`);
      });
      child.stderr.setEncoding('utf8').on('data', (text: string) => {
        stderr = (stderr + text).slice(-stderrLengthMax);
      });
    }).finally(() => {
      clearTimeout(timer);
      this.#kill = null;
    });
  }

  /** Kills a hook that is running. */
  stop(): void {
    try {
      this.#kill?.();
    } catch {
      // It has just exited.
    }
  }
}

/** An argument may be a token, and the message reaches the status of all members. */
function withoutArguments(line: string, args: readonly string[]): string {
  return args
    .filter((it) => it.length >= secretLengthMin)
    .reduce((text, it) => text.replaceAll(it, '(hidden)'), line);
}
