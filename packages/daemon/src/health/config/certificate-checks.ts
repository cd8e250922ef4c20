import { certificateFiles, TERM_REMEDY, termTroubles } from '../../config/certificate-terms.ts';
import type { DaemonConfig } from '../../config/index.ts';
import { type Finding, failed, orOk } from '../host/finding.ts';
import type { Host } from '../host/host.ts';

/** Whether the certificates that the configuration names are valid, and for how long. */
export async function certificateChecks(host: Host, config: DaemonConfig): Promise<Finding[]> {
  const check = 'config.certificates';
  const files = await certificateFiles(config, (file) => host.read(file));
  if (files.length === 0) return [];
  const unread = files.filter(({ term }) => term === null);
  const troubles = [
    ...unread.map(({ key, file }) =>
      failed('check-skipped', 'certificates', {
        found: `${key}: no certificate can be read in ${file}`,
        meaning: 'its validity was not checked',
        remedy: 'run doctor as root; raftwalld --check reports errors in the file',
      }),
    ),
    ...termTroubles(files).map(({ found, meaning, isRefused }) =>
      failed(isRefused ? 'certificate-expired' : 'certificate-expiring', null, {
        found,
        meaning,
        remedy: TERM_REMEDY,
      }),
    ),
  ];
  return orOk(check, troubles, 'the certificates are valid for at least 30 more days');
}
