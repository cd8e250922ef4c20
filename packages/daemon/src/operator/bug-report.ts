import { networkInterfaces, release, totalmem, uptime } from 'node:os';
import { type MemberReport, withoutSecrets } from '@raftwall/admin-api';
import { KeepalivedProcess } from '@raftwall/keepalived';
import { readKeepalivedSource, redactedText } from '@raftwall/keepalived/conf';
import { type Admin, formats, type PeerCalls, topic } from '@raftwall/replicator';
import type { DaemonConfig } from '../config/options.ts';
import { withoutOwnTables } from '../config/table-names.ts';
import { writtenConfig } from '../config/written-config.ts';
import type { RulesetTexts } from '../rules/rule-lines.ts';
import { messageOf } from '../runtime/failure-text.ts';
import { recentLog } from '../runtime/logger.ts';

export interface BugReportDependencies {
  readonly node: Admin;
  readonly calls: PeerCalls;
  readonly config: () => DaemonConfig;
  readonly metrics: () => Promise<string>;
  readonly settings: () => unknown;
  /** This node's stored events, newest first. */
  readonly timeline: () => unknown;
  readonly rules: () => RulesetTexts | null;
}

/** The content of the file with this name. */
export const reportFile = topic('bugreport', formats.text, formats.text);

const fileBytesMax = 1024 * 1024;
const answerMs = 3_000;

/** Collects files from all members over the member links, which needs no quorum. */
export class BugReport {
  readonly #dependencies: BugReportDependencies;
  readonly #files: ReadonlyMap<string, () => unknown>;

  constructor(dependencies: BugReportDependencies) {
    const { node, calls, config, metrics, settings, rules } = dependencies;
    this.#dependencies = dependencies;
    this.#files = new Map<string, () => unknown>([
      ['status.json', () => node.status()],
      ['config.json', () => withoutSecrets(writtenConfig(config()))],
      ['settings-history.json', settings],
      ['events.json', () => node.recentEvents()],
      ['failovers.json', () => node.failovers()],
      ['timeline.json', dependencies.timeline],
      ['host.json', hostFacts],
      ['metrics.txt', metrics],
      ['log.jsonl', recentLog],
      ['ruleset.txt', () => rulesText(rules())],
      ['keepalived.conf', keepalivedText],
    ]);
    calls.serve(reportFile, (name) => this.#read(name));
  }

  collect(): Promise<readonly MemberReport[]> {
    const { node, calls } = this.#dependencies;
    const status = node.status();
    return Promise.all(
      [...new Set([status.node, ...status.members.map(({ id }) => id)])].map(async (id) => {
        const files: Record<string, string> = {};
        for (const name of this.#files.keys()) {
          const text = await calls.ask(id, reportFile, name, { timeoutMs: answerMs });
          if (text === null) return { id, files, error: 'it is unreachable' };
          files[name] = text;
        }
        return { id, files, error: null };
      }),
    );
  }

  async #read(name: string): Promise<string> {
    try {
      const content = (await this.#files.get(name)?.()) ?? '';
      const bytes = Buffer.from(
        typeof content === 'string' ? content : JSON.stringify(content, null, 2),
      );
      return `${bytes.toString('utf8', 0, fileBytesMax)}\n${bytes.length > fileBytesMax ? '(cut off)\n' : ''}`;
    } catch (error) {
      return `Could not be read: ${messageOf(error)}\n`;
    }
  }
}

function hostFacts(): object {
  return {
    time: new Date(),
    kernel: release(),
    node: process.version,
    uptimeSeconds: uptime(),
    memoryBytes: totalmem(),
    interfaces: networkInterfaces(),
  };
}

/** The steering rules have the cookie that protects their frames. */
function rulesText(rules: RulesetTexts | null): string {
  return [withoutOwnTables(rules?.nft ?? ''), ...Object.values(rules?.saved ?? {})].join('\n');
}

function keepalivedText(): string {
  const keepalived = new KeepalivedProcess();
  if (!keepalived.isRunning() || keepalived.configFile === null)
    return '# No running keepalived was found.';
  return redactedText(readKeepalivedSource(keepalived.configFile, keepalived.configId).top);
}
