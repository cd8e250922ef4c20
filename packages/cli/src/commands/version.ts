import type { Run } from '../context.ts';
import { EXIT } from '../exit-codes.ts';
import { jsonText } from '../output/table.ts';
import { VERSION } from '../version.ts';

const ANSWER_MS_MAX = 2000;

/** `version`: of this program and of the running daemon, which differ between an upgrade and the restart. Exits 0 without a daemon too. */
export const version: Run = async ({ client, terminal, json }) => {
  const daemon = await client.status(AbortSignal.timeout(ANSWER_MS_MAX)).then(
    (status) => status.version,
    (error: Error) => {
      terminal.err(`raftwall: ${error.message}\n`);
      return null;
    },
  );
  const text = `raftwall ${VERSION}\n${daemon === null ? '' : `raftwalld ${daemon}\n`}`;
  await terminal.out(json ? jsonText({ raftwall: VERSION, raftwalld: daemon }) : text);
  return EXIT.done;
};
