import { main } from '../../src/main.ts';

/** Runs `raftwall` in this process, against the daemon at `socket`. */
export async function runMain(
  socket: string,
  argv: readonly string[],
): Promise<{ code: number; out: string; err: string }> {
  const written = { out: '', err: '' };
  const code = await main(argv, {
    terminal: {
      out: async (text) => {
        written.out += text;
      },
      err: (text) => {
        written.err += text;
      },
      isInteractive: false,
      screen: null,
      stopped: new AbortController().signal,
    },
    variables: { RAFTWALL_SOCKET: socket },
  });
  return { code, ...written };
}
