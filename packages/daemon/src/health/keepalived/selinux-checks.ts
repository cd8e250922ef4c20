import { dirname } from 'node:path';
import { type Finding, failed, ok } from '../host/finding.ts';
import type { Host } from '../host/host.ts';

const check = 'keepalived.selinux';
/** Of deploy/rpm/raftwall.cil. */
const fileType = 'raftwall_keepalived_t';
const labeledDirectory = '/var/lib/raftwall/keepalived';
const moduleFile = '/usr/share/selinux/packages/raftwall.cil';

/** Checks that SELinux lets keepalived use the FIFO and the track files. There is no finding without SELinux. */
export async function selinuxChecks(files: readonly string[], host: Host): Promise<Finding[]> {
  if ((await host.read('/sys/fs/selinux/enforce')) === null) return [];
  // A keepalived that is stopped counts as confined.
  const domains = await host.output('ps', ['-o', 'label=', '-C', 'keepalived']);
  if (domains?.includes(':keepalived_t') === false) {
    return [ok(check, 'keepalived does not run in the SELinux domain keepalived_t')];
  }
  const directories = [...new Set(files.map((file) => dirname(file)))];
  const types = new Map<string, string | null>();
  for (const path of [...directories, ...files]) types.set(path, await typeOf(path, host));
  // A file that does not exist yet inherits the type of its directory.
  const wrong = [...types].filter(([, type]) => type !== null && type !== fileType);
  if (wrong.length > 0) {
    const list = wrong.map(([path, type]) => `${path} has ${type}`).join(', ');
    const trouble = {
      found: `the SELinux type must be ${fileType}, but ${list}`,
      meaning:
        'while SELinux is enforcing, keepalived cannot read the track file or send VRRP notifications, unless your own policy allows it',
      remedy: remedyFor(directories),
    };
    return [failed('selinux-label', null, trouble)];
  }
  const unknown = directories.find((path) => types.get(path) === null);
  if (unknown === undefined) {
    return [ok(check, `the FIFO and the track files have the SELinux type ${fileType}`)];
  }
  const trouble = {
    found: `the SELinux type of ${unknown} cannot be read`,
    meaning: "keepalived's access to it was not checked",
    remedy: host.isRoot ? 'create the directory' : 'run doctor as root',
  };
  return [failed('check-skipped', 'selinux', trouble)];
}

async function typeOf(path: string, host: Host): Promise<string | null> {
  const context = await host.output('stat', ['-L', '-c', '%C', '--', path]);
  return context?.trim().split(':')[2] ?? null;
}

/** Another directory may be shared, such as /run, and must keep its type. */
function remedyFor(directories: readonly string[]): string {
  const commands = `semodule -X 200 -i ${moduleFile} && restorecon -R ${labeledDirectory}`;
  return directories.every((path) => `${path}/`.startsWith(`${labeledDirectory}/`))
    ? `run \`${commands}\``
    : `use ${labeledDirectory} for the FIFO and the track files, in raftwall.yaml and keepalived.conf. Then run \`${commands}\``;
}
