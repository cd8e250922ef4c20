import { AdminClient, NodeTransport } from '@raftwall/admin-api/client';
import { thisHost } from '@raftwall/daemon/host-checks';
import type { Run } from '../context.ts';
import { type DiagnosisOptions, diagnose } from '../doctor/diagnosis.ts';
import { findingsText } from '../doctor/findings-text.ts';
import { EXIT } from '../exit-codes.ts';
import { jsonText } from '../output/table.ts';

/** `doctor`: 0 when nothing is wrong that loses flows, 1 when something is. */
export function doctor(options: DiagnosisOptions): Run {
  return async ({ client, isTargetNamed, terminal, json, verbose }) => {
    const findings = await diagnose(options, {
      host: thisHost,
      // The daemon of that configuration, unless another one was named.
      clientFor: (config) =>
        isTargetNamed || config === null
          ? client
          : new AdminClient(new NodeTransport({ socketPath: config.api.socket })),
    });
    const isWell = findings.every(({ severity }) => severity !== 'error');
    // The operator has to make a skipped check by hand.
    const text = findingsText(findings, terminal, verbose ? 'ok' : 'skipped');
    await terminal.out(json ? jsonText({ ok: isWell, findings }) : text);
    return isWell ? EXIT.done : EXIT.refused;
  };
}
