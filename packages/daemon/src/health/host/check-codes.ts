import type { HealthCode } from '@raftwall/replicator';
import type { Finding } from './finding.ts';

type Codes = HealthCode | readonly [warning: HealthCode, error: HealthCode];

/** The place of each check of `doctor` in the health registry. A finding may name another code. */
export const checkCodes: Readonly<Record<string, Codes>> = {
  'config.certificates': ['certificate-expiring', 'certificate-expired'],
  'config.file': 'config-invalid',
  'config.warning': 'config-warning',
  'conntrackd.running': ['conntrackd-not-retired', 'conntrackd-running'],
  'coverage.flows': 'flows-not-replicated',
  'daemon.reachable': 'daemon-unreachable',
  'keepalived.advert-interval': ['keepalived-settings', 'keepalived-misconfigured'],
  'keepalived.destroy-hold': 'keepalived-settings',
  'keepalived.fifo': 'fifo-unused',
  'keepalived.fifo-user': ['keepalived-settings', 'keepalived-misconfigured'],
  'keepalived.file': 'config-invalid',
  'keepalived.gratuitous-arp': 'keepalived-settings',
  'keepalived.instance': 'keepalived-misconfigured',
  'keepalived.ipvs': 'state-not-replicated',
  'keepalived.liveness': ['keepalived-outdated', 'keepalived-misconfigured'],
  'keepalived.preempt': ['keepalived-settings', 'keepalived-misconfigured'],
  'keepalived.priority': 'keepalived-settings',
  'keepalived.realtime': 'keepalived-settings',
  'keepalived.script-user': ['check-skipped', 'keepalived-misconfigured'],
  'keepalived.selinux': 'selinux-label',
  'keepalived.state': 'keepalived-settings',
  'keepalived.sync-group': ['keepalived-settings', 'keepalived-misconfigured'],
  'keepalived.syntax': ['keepalived-settings', 'keepalived-misconfigured'],
  'keepalived.timers': 'keepalived-settings',
  'keepalived.track-file': 'track-file-unused',
  'keepalived.virtual-addresses': 'keepalived-misconfigured',
  'kernel.buckets': 'kernel-sizing',
  'kernel.clock': 'clock-wrong',
  'kernel.conntrack': 'kernel-unsupported',
  'kernel.event-buffer': 'kernel-sizing',
  'kernel.events': ['kernel-settings', 'kernel-events-off'],
  'kernel.forwarding': 'not-ready',
  'kernel.ipvs': 'ipvs-not-synced',
  'kernel.room': ['kernel-sizing', 'kernel-nearly-full'],
  'kernel.tcp-be-liberal': 'kernel-settings',
  'kernel.tcp-loose': 'kernel-settings',
  'kernel.version': 'kernel-unsupported',
  'members.survey': 'check-skipped',
  'ruleset.connbytes': 'state-not-replicated',
  'ruleset.events': 'events-suppressed',
  'ruleset.flowtable': 'state-not-replicated',
  'ruleset.masquerade': 'nat-not-replicated',
  'ruleset.nat-ignored': 'nat-not-replicated',
  'ruleset.pptp': 'state-not-replicated',
  'ruleset.proxy': 'state-not-replicated',
  'ruleset.queue': 'foreign-queue',
  'ruleset.quota': 'state-not-replicated',
  'ruleset.read': 'check-skipped',
  'ruleset.recent': 'state-not-replicated',
  'ruleset.secmark': 'state-not-replicated',
  'ruleset.snat-own': 'nat-not-replicated',
  'ruleset.timeout-policy': 'state-not-replicated',
  'ruleset.tracking': 'not-ready',
};

/** A check that has passed has no code. */
export function codeOf({ check, severity, code }: Finding): string | undefined {
  if (severity === 'ok') return undefined;
  const codes = code ?? checkCodes[check];
  return typeof codes === 'string' ? codes : codes?.[severity === 'error' ? 1 : 0];
}
