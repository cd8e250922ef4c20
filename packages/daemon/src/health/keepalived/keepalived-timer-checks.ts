import type { KeepalivedConf, VrrpInstance } from '@raftwall/keepalived/conf';
import { type DaemonConfig, timingMisfit, type VrrpOptions } from '../../config/index.ts';
import { type Finding, failed, orOk } from '../host/finding.ts';

/** VRRP version 2 counts adverts in whole seconds. */
const version2AdvertMsMin = 1_000;

/** Checks `advert_int` against the VRRP version and the election timeout. */
export function timerChecks(
  conf: KeepalivedConf,
  config: DaemonConfig,
  vrrp: VrrpOptions,
): Finding[] {
  const tooFast = conf.instances.filter(isTooFast);
  const others = conf.instances.filter((it) => !isTooFast(it));
  const adverts = [...new Set(others.map(({ advertIntervalMs }) => advertIntervalMs))];
  const findings = adverts.flatMap((ms) => electionChecks(ms, config, vrrp));
  if (adverts.length > 1) {
    findings.push(
      failed('keepalived-settings', 'advert-interval', {
        found: `the instances have several advert_int: ${adverts.map((ms) => `${ms} ms`).join(', ')}`,
        meaning: 'instances that move together detect a failure at different times',
        remedy: 'set the same advert_int in all of them',
      }),
    );
  }
  for (const { name, writtenAdvertMs } of tooFast) {
    findings.push(
      failed('keepalived-misconfigured', 'advert-interval', {
        found: `vrrp_instance ${name} adverts every ${writtenAdvertMs} ms, with VRRP version 2`,
        meaning: 'version 2 supports only whole seconds',
        remedy:
          'if the other firewalls use version 3, set vrrp_version 3 in global_defs. Otherwise use whole seconds: firewalls with different versions both become MASTER',
      }),
    );
  }
  return orOk(
    'keepalived.timers',
    findings,
    `adverts every ${adverts.join(', ')} ms fit cluster.timing ${config.cluster.timing.name}`,
  );
}

function isTooFast({ version, writtenAdvertMs }: VrrpInstance): boolean {
  return version === 2 && writtenAdvertMs < version2AdvertMsMin;
}

function electionChecks(ms: number, { cluster }: DaemonConfig, vrrp: VrrpOptions): Finding[] {
  const misfit = timingMisfit(cluster.timing, ms);
  if (misfit === null || vrrp.mode === 'follow') return [];
  return [
    failed('keepalived-settings', 'timers', {
      found: misfit,
      meaning: 'after a crash, the VIPs may move before a new leader is elected',
      remedy: 'use a faster cluster.timing or a longer advert_int, on all firewalls',
    }),
  ];
}
