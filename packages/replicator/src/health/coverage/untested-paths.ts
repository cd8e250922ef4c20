import type { FlowFields } from '@raftwall/flow-table';
import type { PathFinding, PathStatus } from '../path-checks/findings.ts';
import { blockOf, type FlowClasses } from '../path-checks/flow-classes.ts';
import type { FlowFindings } from '../path-checks/flow-findings.ts';
import type { LinkIdentity } from '../path-checks/layout.ts';
import { roundMs } from '../path-checks/pace.ts';
import type { UntestedPlace } from '../protection.ts';
import { plainText } from '../report.ts';

/** For each standby, one untested place on the path of a flow. It serves one dump. */
export type UntestedOnPath = (flow: FlowFields) => readonly UntestedPlace[];

/** The path checks of the active node. */
export interface PathResults {
  /** null until its routes are read. */
  readonly flowClasses: Pick<FlowClasses, 'routeOf' | 'policyOf'> | null;
  statusOf(member: string): PathStatus | undefined;
  ownLinkName(link: LinkIdentity): string;
  flowFindings(findings: readonly PathFinding[]): Pick<FlowFindings, 'of'>;
}

interface Tracked {
  readonly member: string;
  /** With the active node's name of the interface. */
  readonly finding: PathFinding;
  readonly sinceMs: number;
}

/** After a start or a move, and in a new network, a healthy path is untested until its first round of probes. */
const settleMs = 1.5 * roundMs;
/** Each class of flows costs two route look-ups. The flows of further classes count as unproven. */
const classesMax = 16_384;
const none: readonly UntestedPlace[] = [];

/** Follows, on the active node, the paths that the other firewalls report as untested. */
export class UntestedPaths {
  readonly #results: PathResults;
  #reported: readonly (PathStatus | undefined)[] = [];
  #tracked = new Map<string, Tracked>();
  #lasting: readonly Tracked[] = [];

  constructor(results: PathResults) {
    this.#results = results;
  }

  /** @returns whether the flows have to be counted again */
  check(others: readonly string[], nowMs: number): boolean {
    const reported = others.map((id) => this.#results.statusOf(id));
    if (!hasSameItems(reported, this.#reported)) this.#track(others, nowMs);
    this.#reported = reported;
    if (this.#results.flowClasses === null) return false;
    const lasting = [...this.#tracked.values()].filter((it) => nowMs - it.sinceMs >= settleMs);
    const hasChanged = !hasSameItems(lasting, this.#lasting);
    this.#lasting = lasting;
    return hasChanged;
  }

  onPath(): UntestedOnPath {
    const [lasting, classes] = [this.#lasting, this.#results.flowClasses];
    if (lasting.length === 0 || classes === null) return () => none;
    const findings = this.#results.flowFindings(lasting.map((it) => it.finding));
    const everyPlace = placesOf(lasting);
    const byClass = new Map<string, readonly UntestedPlace[]>();
    const endOf = (family: number, address: Uint8Array): string | number =>
      classes.routeOf(family, address) ?? blockOf(family, address);
    return (flow) => {
      const { family, originalSource, replySource } = flow;
      const key = `${endOf(family, originalSource)} ${endOf(family, replySource)}${classes.policyOf(flow)}`;
      if (!byClass.has(key) && byClass.size < classesMax) {
        const found = findings.of(flow);
        byClass.set(key, placesOf(lasting.filter((it) => found.includes(it.finding))));
      }
      return byClass.get(key) ?? everyPlace;
    };
  }

  #track(others: readonly string[], nowMs: number): void {
    const before = this.#tracked;
    this.#tracked = new Map();
    for (const member of others) {
      for (const finding of this.#untestedOn(member)) {
        const key = `${member} ${finding.subject} ${finding.interface} ${finding.network}`;
        this.#tracked.set(key, before.get(key) ?? { member, finding, sinceMs: nowMs });
      }
    }
  }

  #untestedOn(member: string): PathFinding[] {
    const { interfaces = [], findings = [] } = this.#results.statusOf(member) ?? {};
    return interfaces.flatMap(({ name, state, networks = [], vips = [] }) => {
      if (state !== 'untested') return [];
      const place = { interface: this.#results.ownLinkName({ name, networks, vips }) };
      const listed = findings.filter((it) => it.interface === name);
      if (listed.length > 0) return listed.map((it) => ({ ...it, ...place }));
      // A firewall reports all of its interfaces, but only its first findings.
      const message = `${name} of ${member} is untested`;
      return [{ ...place, state, subject: 'interface', network: null, message }];
    });
  }
}

function placesOf(tracked: readonly Tracked[]): UntestedPlace[] {
  return tracked
    .filter(({ member }, at) => member !== tracked[at - 1]?.member)
    .map(({ member, finding }) => ({ member, message: `${plainText(finding.message)}.` }));
}

function hasSameItems(left: readonly unknown[], right: readonly unknown[]): boolean {
  return left.length === right.length && left.every((it, at) => it === right[at]);
}
