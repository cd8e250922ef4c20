import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, it } from 'vitest';

const MODULE = fileURLToPath(new URL('../../deploy/rpm/raftwall.cil', import.meta.url));
const directory = mkdtempSync(join(tmpdir(), 'raftwall-selinux-'));
afterAll(() => rmSync(directory, { recursive: true }));

/** Stands in for a distribution's policy: it declares the names that the module uses, and nothing is loaded into the kernel. */
const BASE = `(mls true) (sensitivity s0) (sensitivityorder (s0))
(user system_u) (role object_r) (userrole system_u object_r) (userlevel system_u (s0)) (userrange system_u ((s0) (s0)))
(common file (ioctl read write create getattr setattr unlink rename mounton open watch))
(class file ()) (class fifo_file ()) (class dir (add_name remove_name search))
(classcommon file file) (classcommon fifo_file file) (classcommon dir file)
(class capability (chown dac_override dac_read_search)) (classorder (file fifo_file dir capability))
(typeattribute file_type) (typeattribute non_security_file_type) (typeattribute non_auth_file_type)
(type init_t) (type systemd_tmpfiles_t) (type keepalived_t) (type var_lib_t) (type etc_t) (roletype object_r init_t)
(sid kernel) (sidorder (kernel)) (sidcontext kernel (system_u object_r init_t ((s0) (s0))))`;

/** @returns the compiler's errors; empty if it succeeds */
function compile(base: string): string {
  writeFileSync(join(directory, 'base.cil'), base);
  const { status, stderr } = spawnSync('secilc', ['base.cil', MODULE], {
    cwd: directory,
    encoding: 'utf8',
  });
  return status === 0 ? '' : `status ${status}: ${stderr}`;
}

it.each(['', ' watch', '(type keepalived_t)'])(
  'H14 the module labels the directory, with %j removed from the policy',
  (missing) => {
    expect(compile(BASE.replace(missing, ''))).toBe('');
    expect(readFileSync(join(directory, 'file_contexts'), 'utf8')).toBe(
      '/var/lib/raftwall/keepalived(/.*)?\tsystem_u:object_r:raftwall_keepalived_t:s0\n',
    );
  },
);

it.each([
  ['keepalived_t raftwall_keepalived_t (fifo_file (write))', true],
  ['keepalived_t raftwall_keepalived_t (file (read))', true],
  ['keepalived_t raftwall_keepalived_t (dir (watch))', true],
  ['keepalived_t etc_t (dir (watch))', true],
  ['keepalived_t self (capability (dac_override))', true],
  ['systemd_tmpfiles_t raftwall_keepalived_t (fifo_file (create))', true],
  ['keepalived_t var_lib_t (file (read))', false],
])('H14 the module allows %s: %s', (access, isAllowed) => {
  expect(compile(`${BASE} (neverallow ${access})`)).toMatch(
    isAllowed ? 'neverallow check failed' : /^$/,
  );
});
