import type { Consensus } from '../base/ports.ts';
import type { PeerCalls } from '../cluster/calls/peer-calls.ts';
import type { EventLog } from '../cluster/log/event-log.ts';
import type { NodeDependencies } from '../cluster/log/node-context.ts';
import { activeOf } from '../cluster/role/state.ts';
import type { PathChecks } from '../health/path-checks/path-checks.ts';
import type { GroupSelectors } from '../replication/flows/group-selectors.ts';
import type { MovingGroup, Preparation } from './preparation.ts';

/** A traffic group, as the moves use it. */
export interface MovedGroup extends Pick<MovingGroup, 'name' | 'activity' | 'state' | 'dispatch'> {
  readonly pathChecks?: Pick<
    PathChecks,
    'statusOf' | 'masterFault' | 'isArriving' | 'arrivalMs' | 'traffic'
  > | null;
}

export interface MovingFirewall {
  readonly groups?: readonly MovedGroup[];
  readonly meter?: { readonly isIdle: boolean; wasQuietFor(ms: number): boolean };
  readonly hook?: { readonly isMoving: boolean } | null;
}

/** A member, as planned moves, drills and their judge use it. */
export interface MovingNode {
  readonly options: {
    readonly node: string;
    readonly groups: readonly {
      readonly name: string;
      readonly virtualAddresses: readonly string[];
    }[];
  };
  readonly dependencies: Pick<NodeDependencies, 'clock' | 'logger' | 'state' | 'table'>;
  readonly selectors: GroupSelectors;
  readonly events: EventLog;
  readonly newId: () => string;
  readonly parts: {
    readonly consensus: Consensus;
    readonly calls: PeerCalls;
    readonly preparation: Preparation;
    readonly departure: { readonly forwards?: boolean; readonly keepsTrafficAlone?: boolean };
    readonly firewall?: MovingFirewall | null;
  };
  /** Carries no traffic until `undrain`, and resolves when another node does. Rejects with a `RefusalError`. @param successors default: all */
  drain(successors?: readonly string[]): Promise<void>;
  undrain(): void;
  /** Hands traffic and leadership over before the daemon exits. @param successors default: all. With none, the traffic stays. */
  leave(successors?: readonly string[]): Promise<void>;
}

export function activeNodeOf({ dependencies }: MovingNode, group: string): string | null {
  return activeOf(dependencies.state.group(group));
}

export function isReady({ dependencies }: MovingNode, member: string): boolean {
  return dependencies.state.member(member)?.ready === true;
}

export function ownGroupOf({ parts }: MovingNode, group: string): MovedGroup | undefined {
  return parts.firewall?.groups?.find(({ name }) => name === group);
}
