import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Cluster, Firewall } from '../../src/index.ts';

const RAFTWALL = fileURLToPath(new URL('../../../cli/bin/raftwall', import.meta.url));

interface Finding {
  readonly check: string;
  readonly severity: 'ok' | 'skipped' | 'warning' | 'error';
  readonly found: string;
}

interface Diagnosis {
  readonly exitCode: number;
  readonly ok: boolean;
  readonly findings: readonly Finding[];
}

/** Runs `raftwall doctor` inside the firewall, on the files that its daemons run with. */
export async function diagnose(
  { directory }: Cluster,
  { id, namespace }: Firewall,
  keepalivedFile = join(directory, id, 'run', 'keepalived.conf'),
): Promise<Diagnosis> {
  const config = join(directory, id, 'run', 'raftwall.yaml');
  const command = [
    RAFTWALL,
    'doctor',
    '--json',
    '--config',
    config,
    '--keepalived',
    keepalivedFile,
  ];
  // The exit code is an answer here, not a failure.
  const text = await namespace.exec('sh', ['-c', '"$@"; echo "exit $?"', 'sh', ...command]);
  const [json = '', exitCode] = text.split(/exit (\d+)\n$/);
  return { exitCode: Number(exitCode), ...JSON.parse(json) };
}

/** `check: what was found` of everything that is not right; the lab's members trust their link. */
export function troubles({ findings }: Diagnosis): readonly string[] {
  return findings
    .filter(({ severity }) => ['warning', 'error'].includes(severity))
    .map(({ check, found }) => `${check}: ${found}`)
    .filter((text) => !text.startsWith('config.warning: peers.insecure'));
}
