import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { parse } from 'yaml';
import { plan } from '../../src/index.ts';
import type { ProtocolFlow } from '../support/protocol-flows.ts';

/** One file of `packages/lab/sites`; the README there describes the keys. */
export interface Description {
  readonly name: string;
  readonly about: string;
  readonly vips: readonly string[];
  readonly cluster: object;
  readonly capture: object;
  readonly priorities: readonly number[];
  readonly instance: string;
  readonly masterIsUp: string;
  readonly firewall: string;
  readonly hostA: string;
  readonly hostB: string;
  readonly rules: string;
  readonly servers: readonly string[];
  readonly serverHost: 'A' | 'B';
  readonly reloadAdds: readonly string[];
  readonly event: 'outage' | 'restart-daemons' | null;
  readonly traffic: readonly Traffic[];
  readonly doctorFinds: readonly string[];
}

interface Traffic {
  readonly kind: ProtocolFlow['kind'];
  readonly count?: number;
  readonly from?: string;
  readonly to?: string;
  readonly quiet?: boolean;
  readonly lost?: string;
}

export type Session = ProtocolFlow & { readonly lost?: string };

export const SERVER_PORT = 7000;
/** For the connections that keep opening. There are many, because a site may have only a few NAT ports for each. */
export const ARRIVAL_PORTS: readonly number[] = Array.from(
  { length: 32 },
  (_, at) => plan.arrivalsPort + at,
);
const DIRECTORY = join(import.meta.dirname, '../../sites');

const defaults: Omit<Description, 'name'> = {
  about: '',
  vips: [`${plan.virtualLeft}/24 dev eth1`, `${plan.virtualRight}/24 dev eth0`],
  cluster: {},
  capture: {},
  priorities: [100, 100, 100],
  instance: '',
  masterIsUp: '',
  firewall: '',
  hostA: '',
  hostB: '',
  rules: `chain snat_out { type nat hook postrouting priority srcnat; oifname eth0 ip saddr ${plan.hostA} snat ip to ${plan.virtualRight}; }`,
  servers: [plan.hostB],
  serverHost: 'B',
  reloadAdds: [],
  event: null,
  doctorFinds: [],
  traffic: [
    { kind: 'tcp', count: 20 },
    { kind: 'udp', count: 5 },
  ],
};

export function readSites(): Description[] {
  const files = readdirSync(DIRECTORY).filter((file) => file.endsWith('.yaml'));
  return files.map((file) => {
    const { source: _, ...written } = parse(readFileSync(join(DIRECTORY, file), 'utf8'));
    const unknown = Object.keys(written).filter((key) => !(key in defaults));
    if (unknown.length > 0) throw new Error(`${file}: unknown keys ${unknown.join(', ')}`);
    return { ...defaults, ...written, name: basename(file, '.yaml') };
  });
}

export function sessionsOf({ traffic }: Description): Session[] {
  return traffic
    .flatMap(({ count = 1, ...rest }) => Array.from({ length: count }, () => rest))
    .map(({ from = plan.hostA, to = plan.hostB, ...rest }, at) => ({
      ...{ label: `${rest.kind} ${at}`, source: from, destination: to },
      ...{ localPort: 21_000 + at, port: SERVER_PORT, ...rest },
    }));
}
