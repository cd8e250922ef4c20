import type { Finding } from '@raftwall/daemon/host-checks';
import { selinuxChecks } from '@raftwall/daemon/host-checks';
import { expect, it } from 'vitest';

const directory = '/var/lib/raftwall/keepalived';
const [fifo, ready] = [`${directory}/fifo`, `${directory}/ready`];
const own = 'raftwall_keepalived_t';
const labeled = { [directory]: own, [fifo]: own, [ready]: own, keepalived: 'keepalived_t' };

/** @param types Of paths and of the process. */
function check(
  enforce: string | null,
  types: Record<string, string>,
  files: string[] = [fifo, ready],
): Promise<Finding[]> {
  return selinuxChecks(files, {
    isRoot: true,
    addresses: () => [],
    read: async (file) => (file === '/sys/fs/selinux/enforce' ? enforce : null),
    output: async (_, args) => {
      const type = types[args.at(-1)!];
      return type === undefined ? null : `system_u:object_r:${type}:s0\n`;
    },
  });
}

it.each([
  ['no SELinux', null, {}, []],
  ['all labeled', '1', labeled, ['ok']],
  ['no files yet', '1', { [directory]: own }, ['ok']],
  ['no directory', '1', {}, ['check-skipped']],
  ['permissive', '0', { ...labeled, [fifo]: 'var_lib_t' }, ['selinux-label']],
  ['keepalived stopped', '1', { [directory]: 'var_lib_t' }, ['selinux-label']],
  ['keepalived not confined', '1', { [directory]: 'var_lib_t', keepalived: 'initrc_t' }, ['ok']],
])('H14 %s', async (_, enforce, types, results) => {
  expect((await check(enforce, types)).map(({ code, severity }) => code ?? severity)).toEqual(
    results,
  );
});

it.each([directory, fifo, ready])('H14 names %s if it has another type', async (path) => {
  expect(await check('1', { ...labeled, [path]: 'var_lib_t' })).toMatchObject([
    { code: 'selinux-label', found: `the SELinux type must be ${own}, but ${path} has var_lib_t` },
  ]);
});

it('H14 does not suggest a new label for a shared directory', async () => {
  const [finding] = await check('1', { '/run': 'var_run_t' }, ['/run/fifo']);
  expect(finding?.remedy).toMatch(/^use \/var\/lib\/raftwall\/keepalived /);
  expect(finding?.remedy).not.toContain('/run');
});
