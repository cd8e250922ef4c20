import { withMasterVips } from '../../config/declared-vips.ts';
import type { DaemonConfig } from '../../config/options.ts';
import { certificateChecks } from '../config/certificate-checks.ts';
import { keepalivedChecks } from '../keepalived/keepalived-checks.ts';
import { keepalivedRealtimeChecks } from '../keepalived/keepalived-realtime-checks.ts';
import { scriptAccessChecks, userChecks } from '../keepalived/keepalived-user-checks.ts';
import { selinuxChecks } from '../keepalived/selinux-checks.ts';
import { conntrackdChecks } from '../kernel/conntrackd-checks.ts';
import { ipvsChecks } from '../kernel/ipvs-checks.ts';
import {
  accountingChecks,
  clockCheck,
  conntrackChecks,
  forwardingChecks,
  grantedBufferCheck,
  supportChecks,
} from '../kernel/kernel-checks.ts';
import { queueChecks, queueRules } from '../ruleset/queue-checks.ts';
import { movableChecks, trackingChecks } from '../ruleset/ruleset-checks.ts';
import { serviceChecks } from '../services/service-checks.ts';
import { failed } from './finding.ts';
import { type HostCheck, hostCheck } from './host-check.ts';

export const ofKernel: readonly HostCheck[] = [
  hostCheck({
    inputs: [],
    needsRoot: false,
    isDoctorOnly: true,
    run: (_, host) => supportChecks(host),
  }),
  hostCheck({
    inputs: [],
    optionalInputs: ['config'],
    watches: ['proc'],
    needsRoot: false,
    run: ({ config = null }, host) => conntrackChecks(host, config),
  }),
  hostCheck({
    inputs: [],
    needsRoot: false,
    isDoctorOnly: true,
    run: (_, host) => accountingChecks(host),
  }),
  // In the daemon, forwarding is part of readiness.
  hostCheck({
    inputs: [],
    optionalInputs: ['config', 'conf'],
    needsRoot: false,
    isDoctorOnly: true,
    run: ({ config, conf = null }, host) =>
      forwardingChecks(host, config ? withMasterVips(config, conf) : null),
  }),
  hostCheck({
    inputs: [],
    watches: ['proc'],
    needsRoot: false,
    run: (_, host) => ipvsChecks(host),
  }),
  hostCheck({
    inputs: ['config', 'eventBufferBytes'],
    needsRoot: false,
    run: ({ config, eventBufferBytes }) =>
      grantedBufferCheck(config.node.id, config.kernel.eventBufferBytes, eventBufferBytes),
  }),
  hostCheck({
    inputs: [],
    needsRoot: false,
    isDoctorOnly: true,
    run: async (_, host) => [await clockCheck(host)],
  }),
];

const ofRuleset: readonly HostCheck[] = [
  // In the daemon, tracking is part of readiness.
  hostCheck({
    inputs: [],
    optionalInputs: ['rules'],
    needsRoot: true,
    isDoctorOnly: true,
    run: ({ rules = null }, host) => trackingChecks(rules, host),
  }),
  hostCheck({
    inputs: ['rules', 'elsewhere'],
    optionalInputs: ['config'],
    watches: ['addresses'],
    needsRoot: false,
    run: ({ rules, elsewhere, config }, host) =>
      movableChecks(rules, host, config ? { config, elsewhere } : null),
  }),
  hostCheck({
    inputs: ['rules'],
    optionalInputs: ['config'],
    watches: ['sockets'],
    needsRoot: false,
    run: async ({ rules, config }, host) =>
      await queueChecks(await queueRules(rules), host, config?.comparison?.ignore ?? []),
  }),
];

const ofServices: readonly HostCheck[] = [
  hostCheck({
    inputs: ['config', 'vrrp', 'conf', 'arePrioritiesKnown'],
    needsRoot: false,
    run: ({ conf, config, arePrioritiesKnown }) =>
      keepalivedChecks(conf, config, arePrioritiesKnown),
  }),
  hostCheck({
    inputs: ['vrrp', 'conf'],
    needsRoot: false,
    run: ({ conf }, host) => keepalivedRealtimeChecks(conf, host),
  }),
  hostCheck({
    inputs: ['vrrp', 'conf'],
    watches: ['permissions'],
    needsRoot: false,
    run: ({ conf, vrrp }, host) => userChecks(conf, vrrp, host),
  }),
  hostCheck({
    inputs: ['vrrp', 'conf'],
    watches: ['permissions'],
    needsRoot: true,
    run: ({ conf, vrrp }, host) => scriptAccessChecks(conf, vrrp, host),
  }),
  hostCheck({
    inputs: ['vrrp', 'conf'],
    watches: ['permissions'],
    needsRoot: false,
    run: ({ vrrp }, host) =>
      selinuxChecks([vrrp.fifo, ...vrrp.groups.map((it) => it.trackFile)], host),
  }),
  hostCheck({
    inputs: ['config', 'hasLivePeer'],
    optionalInputs: ['conf'],
    watches: ['sockets'],
    needsRoot: false,
    run: ({ config, conf, hasLivePeer }, host) =>
      conntrackdChecks(host, config, hasLivePeer ? (conf?.notifyCommands ?? []) : []),
  }),
];

const ofEveryMember: readonly HostCheck[] = [
  // The daemon checks the certificates that it has loaded instead.
  hostCheck({
    inputs: ['config'],
    needsRoot: true,
    isDoctorOnly: true,
    run: ({ config }, host) => certificateChecks(host, config),
  }),
  hostCheck({
    inputs: ['warnings'],
    needsRoot: false,
    run: ({ warnings }) => warnings.map((it) => failed('config-warning', null, it)),
  }),
  hostCheck({
    inputs: ['config'],
    needsRoot: false,
    isDoctorOnly: true,
    run: ({ config }, host) => {
      const setup = {
        isWitness: config.node.witness,
        isTrial: !config.kernel.apply,
        hasVrrp: config.vrrp !== null,
        hasRouting: Boolean(config.routing),
      };
      return serviceChecks(setup, host);
    },
  }),
];

/** The checks of this machine, for the daemon and for `doctor`. */
export function hostChecksFor(config: DaemonConfig | null): readonly HostCheck[] {
  return config?.node.witness
    ? ofEveryMember
    : [...ofKernel, ...ofRuleset, ...ofServices, ...ofEveryMember];
}
