import { Layout } from '../../src/health/path-checks/layout.ts';

export function linkOf(name: string, addresses: readonly string[], changes = {}) {
  const kind = { port: name, hasNeighbors: true, isTunnel: false, isUp: true };
  return { name, ...kind, addresses, macs: new Map(), ...changes };
}

/** Of fw2, a standby. */
export function layoutOf(links = [], additions = {}): Layout {
  return new Layout({
    ...{ node: 'fw2', isMaster: false, canProbe: true, links },
    ...{ vips: [], groupVips: new Set(), floating: [], others: [] },
    additions: {
      vips: new Map(),
      groupVips: [],
      routes: [],
      hasRules: false,
      hasBackupScript: false,
      isWhole: true,
      ...additions,
    },
  });
}
