import type { Health } from '../../src/views/health.ts';
import type { Machine } from '../machine.ts';
import type { Site } from '../site.ts';

/** As of its daemon's last check, which costs nothing. Undefined if no daemon answers. */
export function lastHealthOf({ daemon }: Machine): Health | undefined {
  return daemon?.process.isRunning ? daemon.watch?.status?.health : undefined;
}

/** As `raftwall status` gets it. */
export function healthOf(machine: Machine): Health | undefined {
  return lastHealthOf(machine) && machine.daemon!.admin.status().health;
}

/** Every member reports safe sessions and no problem. */
export function isHealthy({ machines }: Site): boolean {
  return machines.map(lastHealthOf).every((it) => it?.sessionsSafe && it.severity === 'ok');
}

/** For traces and violations. */
export function healthText(health: Health | undefined): string {
  if (health === undefined) return 'no answer';
  const problems = health.problems.map(({ code, reason, member, severity, inProgress }) =>
    [inProgress ? 'planned' : severity, code, reason, member].filter(Boolean).join(' '),
  );
  const plans = (health.planned ?? []).map(({ kind, member }) => `${kind} of ${member ?? 'VIPs'}`);
  return [health.sessionsSafe ? 'safe' : 'not safe', ...problems, ...plans].join(', ');
}
