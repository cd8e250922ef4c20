import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';

/**
 * Takes systemd's part: a datagram socket that hears what a service says (sd_notify(3)). Perl holds it, since Node has no
 * datagram sockets of Unix.
 */
export class NotifySocket {
  readonly path: string;
  /** What came, oldest first; the lines of a datagram are joined by semicolons. */
  readonly messages: string[] = [];
  readonly #perl: ChildProcess;

  private constructor(path: string, perl: ChildProcess) {
    this.path = path;
    this.#perl = perl;
  }

  /** Listens at `path` or `@NAME`, for every user as systemd does. */
  static async open(path: string): Promise<NotifySocket> {
    const script = `use Socket; socket(S, PF_UNIX, SOCK_DGRAM, 0); bind(S, sockaddr_un($ARGV[0] =~ s/^@/\\0/r)); chmod(0666, $ARGV[0]);
      $| = 1; print "bound\\n"; while (defined(recv(S, $b, 4096, 0))) { $b =~ s/\\n/;/g; print "$b\\n"; }`;
    const perl = spawn('perl', ['-e', script, path], { stdio: ['ignore', 'pipe', 'inherit'] });
    const socket = new NotifySocket(path, perl);
    const lines = createInterface(perl.stdout);
    await once(lines, 'line');
    lines.on('line', (line) => socket.messages.push(line));
    return socket;
  }

  async close(): Promise<void> {
    this.#perl.kill();
    if (this.#perl.exitCode === null && this.#perl.signalCode === null)
      await once(this.#perl, 'exit');
  }
}
