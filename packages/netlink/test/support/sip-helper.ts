import { spawnSync } from 'node:child_process';

/** The reason for a skipped test. */
export const NO_SIP_HELPER =
  "this kernel has no SIP helper; the part old-kernel runs this test on Debian's kernel";

/** Kernels of virtual machines are often built without CONFIG_NF_CONNTRACK_SIP. */
export function hasSipHelper(): boolean {
  const rules = 'add table ip probe; add ct helper ip probe calls { type "sip" protocol udp; }';
  const { status, stderr, error } = spawnSync('unshare', ['--net', 'nft', '--check', rules], {
    encoding: 'utf8',
    env: { ...process.env, LC_ALL: 'C' },
  });
  if (status === 0) return true;
  if (stderr?.includes('Could not process rule: No such file or directory')) return false;
  throw new Error(`Cannot tell whether the kernel has the SIP helper: ${error?.message ?? stderr}`);
}
