import { canonicalPrefix } from '@raftwall/daemon/config';
import { thisHost } from '@raftwall/daemon/host-checks';

export interface Route {
  readonly prefix: string;
  /** Null for the network of an interface. */
  readonly via: string | null;
}

/** Of each address family. A router with more has the routes of the Internet, which do not belong in raftwall.yaml. */
const routesMax = 100;

/** This machine's routes, without default routes. Empty if `ip` is missing. */
export async function readRoutes(): Promise<readonly Route[]> {
  const texts = await Promise.all(['-4', '-6'].map((it) => thisHost.output('ip', [it, 'route'])));
  return texts.flatMap((text) => {
    const lines = text?.split('\n') ?? [];
    const remote = lines.filter((it) => it.includes(' via '));
    const local = lines.filter((it) => /^\S+\/\d+ dev /.test(it));
    return [...local, ...(remote.length > routesMax ? [] : remote)].flatMap(routeIn);
  });
}

/** Reads a line of `ip route`, or of keepalived's `virtual_routes`. */
export function routeIn(line: string): readonly Route[] {
  const prefix = canonicalPrefix(/^(?:src \S+ )?(?:to )?(\S*)/.exec(line)![1]!);
  const via = / (?:via|gw) (?:inet6? )?(\S+)/.exec(line)?.[1] ?? null;
  const isValid = prefix !== null && (via === null || canonicalPrefix(via) !== null);
  return isValid && !prefix.endsWith('/0') ? [{ prefix, via }] : [];
}
