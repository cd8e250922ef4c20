import { expect, it } from 'vitest';
import { valueProblems } from '../../src/health/compare/value-differences.ts';
import { profileAfter } from '../support/listed-profile.ts';

/** Modules are the same for all network namespaces, so a mount namespace gets its own list. */
const withModules = (names: string) =>
  profileAfter(`mount -t tmpfs none /sys/module
    for name in ${names}; do mkdir /sys/module/$name; echo live >/sys/module/$name/initstate; done`);

it('M11: a standby that lacks nf_nat_ftp differs', () => {
  const profiles = new Map([
    ['fw1', withModules('nf_conntrack_ftp nf_nat_ftp')],
    ['fw2', withModules('nf_conntrack_ftp')],
  ]);
  expect(valueProblems(profiles)).toMatchObject([
    { code: 'helpers-differ', message: 'NAT helpers: fw1 has nf_nat_ftp; fw2 has none.' },
  ]);
});
