import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { assertNoRuntimeWarning, daemonLogs } from './daemon-logs.ts';
import { type Namespace, NamespaceSet } from './namespace.ts';
import { Timeline } from './timeline.ts';
import { Topology } from './topology.ts';
import { Arrivals, type ArrivalsOptions } from './traffic/arrivals.ts';
import { Traffic, type TrafficOptions } from './traffic/traffic.ts';

export interface SiteOptions {
  /** Whether a raftwalld may log a warning of Node.js. Default false. */
  readonly allowsRuntimeWarnings?: boolean;
  /** Default: a new one, silent. */
  readonly timeline?: Timeline;
}

/** What exists before the first firewall. */
export interface SiteParts {
  readonly namespaces: NamespaceSet;
  readonly topology: Topology;
  readonly directory: string;
}

/** On a disk, where /tmp often is not: a member waits for its writes. */
const DIRECTORY = '/var/tmp';
const LOG_LINES = 15;

/** The switches and hosts around some firewalls, the traffic between the hosts, and the lifecycle of it all. A subclass adds the firewalls. */
export class Site {
  readonly topology: Topology;
  readonly timeline: Timeline;
  /** Configurations, logs and data of all firewalls. */
  readonly directory: string;
  /** The client and the server of the traffic. They are A and B, unless a layout replaces them. */
  hosts: { readonly a: Namespace; readonly b: Namespace };
  readonly #namespaces: NamespaceSet;
  readonly #options: SiteOptions;
  readonly #undo: (() => void)[] = [];
  #keepsLogs = false;

  protected constructor({ namespaces, topology, directory }: SiteParts, options: SiteOptions = {}) {
    this.#namespaces = namespaces;
    this.#options = options;
    this.topology = topology;
    this.directory = directory;
    this.timeline = options.timeline ?? new Timeline();
    this.hosts = { a: topology.hostA, b: topology.hostB };
  }

  /** Makes the parts for `addFirewalls`, and removes them if it fails. */
  protected static async build<Built extends Site>(
    addFirewalls: (parts: SiteParts) => Promise<Built> | Built,
  ): Promise<Built> {
    const namespaces = new NamespaceSet();
    const directory = mkdtempSync(join(DIRECTORY, 'raftwall-lab-'));
    try {
      const topology = await Topology.create(namespaces);
      return await addFirewalls({ namespaces, topology, directory });
    } catch (error) {
      namespaces.remove();
      rmSync(directory, { recursive: true, force: true });
      throw error;
    }
  }

  /** Makes one more machine, without wires. */
  addMachine(name: string): Promise<Namespace> {
    return this.#namespaces.create(name);
  }

  /** Opens long TCP sessions. `assertSurvival` of the result checks them. */
  openSessions(options: TrafficOptions = {}): Promise<Traffic> {
    return Traffic.open(this.hosts, options);
  }

  /** New connections open from now on, also during a fault. */
  keepOpening(options: ArrivalsOptions = {}): Promise<Arrivals> {
    return Arrivals.start(this.hosts, options);
  }

  /** Runs one step of a scenario. If it fails, the logs are kept, and the error has the timeline and the end of each log. */
  async attempt<Value>(step: (site: this) => Promise<Value>): Promise<Value> {
    try {
      return await step(this);
    } catch (cause) {
      this.keepLogs();
      const message = cause instanceof Error ? cause.message : String(cause);
      const logs = daemonLogs(this.directory).map((log) => `${log}:\n${lastLines(log)}`);
      throw new Error([message, this.timeline, ...logs].join('\n\n'), { cause });
    }
  }

  /** Attempts a whole scenario, and then removes the site. */
  async use<Value>(scenario: (site: this) => Promise<Value>): Promise<Value> {
    try {
      return await this.attempt(scenario);
    } finally {
      this.remove();
    }
  }

  /** The directory will outlast the site. */
  keepLogs(): void {
    if (!this.#keepsLogs) this.timeline.note(`logs and data: ${this.directory}`, 'bad');
    this.#keepsLogs = true;
  }

  onRemove(undo: () => void): void {
    this.#undo.push(undo);
  }

  /**
   * Ends every process, and removes the machines.
   * @throws {LabError} Instead of removing a log that has a warning of Node.js, or a broken invariant.
   */
  remove({ keep = this.#keepsLogs }: { keep?: boolean } = {}): void {
    this.#namespaces.remove();
    for (const undo of this.#undo.splice(0)) undo();
    if (keep || !existsSync(this.directory)) return;
    if (!this.#options.allowsRuntimeWarnings) assertNoRuntimeWarning(this.directory);
    rmSync(this.directory, { recursive: true, force: true });
  }
}

function lastLines(file: string): string {
  return readFileSync(file, 'utf8').trimEnd().split('\n').slice(-LOG_LINES).join('\n');
}
