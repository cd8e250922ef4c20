import { expect } from 'vitest';
import type { Machine } from './machine.ts';

interface Finding {
  readonly check: string;
  readonly severity: string;
  readonly found: string;
  readonly remedy: string;
}

/** The texts of the check `services.boot`, and the remedies of its warnings. */
export async function bootFindings(
  machine: Machine,
): Promise<{ text: string; remedies: string[] }> {
  const all: Finding[] = JSON.parse(await machine.run('raftwall doctor --json || true')).findings;
  const own = all.filter(({ check }) => check === 'services.boot');
  return {
    text: own.map(({ found }) => found).join('\n'),
    remedies: own
      .filter(({ severity }) => ['warning', 'error'].includes(severity))
      .map(({ remedy }) => remedy),
  };
}

export async function expectStates(machine: Machine, units: string, state: string): Promise<void> {
  const states = await machine.run(`systemctl is-active ${units} || true`);
  expect(states.trim().split('\n'), units).toEqual(units.split(' ').map(() => state));
}

/** nftables starts through a static unit with an escaped name and an alias, and keepalived through a generator. Neither is enabled. */
export const START_INDIRECTLY = String.raw`systemctl disable nftables keepalived
  cd /etc/systemd/system
  ln -s /lib/systemd/system/nftables.service iptables.service
  printf '[Unit]\nRequires=iptables.service\n' >'site\x2drules.target'
  mkdir -p multi-user.target.d ../system-generators
  printf '%s\n' '[Unit]' 'Wants=site\x2drules.target' >multi-user.target.d/site.conf
  printf '%s\n' '#!/bin/sh' 'mkdir -p $1/multi-user.target.wants' \
    'ln -s /lib/systemd/system/keepalived.service $1/multi-user.target.wants' >../system-generators/site
  chmod +x ../system-generators/site
  systemctl daemon-reload`;

export const END_INDIRECT_START = `cd /etc/systemd/system
  rm multi-user.target.d/site.conf ../system-generators/site
  systemctl daemon-reload`;
