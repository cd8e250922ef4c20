import type { Host } from '../host/host.ts';

/** Where a site puts its own commands for the boot, for a link that comes up, or for a VRRP transition. */
const places = [
  '/etc/network',
  '/etc/networkd-dispatcher',
  '/etc/NetworkManager/dispatcher.d',
  '/etc/rc.local',
  '/etc/crontab',
  '/etc/cron.d',
  '/etc/keepalived',
];

const loadsRules = '(nft( +-[a-z]+)* +(-f|--file)|ip6?tables(-[a-z]+)?-restore)';

/** A script that has a command to load rules. Whether it runs at boot is not known. */
export async function scriptThatLoadsRules(host: Host): Promise<string | undefined> {
  return (await filesWith(`^[^#]*${loadsRules}`, places, host))[0];
}

/** The same for a command that starts this service. */
export async function scriptThatStarts(service: string, host: Host): Promise<string | undefined> {
  const command = `(systemctl .*start( .*)? ${service}\\b|\\b${service} +(re)?start)`;
  return (await filesWith(`^[^#]*${command}`, places, host))[0];
}

/** The site's own units that load rules. */
export async function unitsThatLoadRules(host: Host): Promise<string[]> {
  const files = await filesWith(`^ExecStart=.*${loadsRules}`, ['/etc/systemd/system'], host);
  return files.flatMap((file) => /\/([\w.-]+)\.service$/.exec(file)?.[1] ?? []);
}

async function filesWith(pattern: string, paths: readonly string[], host: Host): Promise<string[]> {
  // grep fails if one of the paths is missing, also after a match.
  const search = ['-c', 'grep -rlsIE -e "$@" || true', 'sh', pattern, ...paths];
  return (await host.output('sh', search))?.match(/.+/g) ?? [];
}
