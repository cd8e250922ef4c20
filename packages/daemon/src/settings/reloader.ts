import { Turns } from '@raftwall/replicator/tasks';
import type { LoadedConfig } from '../config/config-file.ts';
import type { DaemonConfig } from '../config/options.ts';
import { planReload } from '../config/reload-plan.ts';
import { isInSections } from '../config/settings.ts';
import { messageOf } from '../runtime/failure-text.ts';
import type { Logger } from '../runtime/logger.ts';

export interface ReloaderDependencies {
  /** Reads and validates the configuration and the files that it names. */
  readonly load: () => Promise<LoadedConfig>;
  /** Makes the node run with this configuration, and reads its tokens and certificates again. */
  readonly apply: (config: DaemonConfig) => Promise<void>;
  /** The sections that come from the cluster settings. */
  readonly overridden?: () => readonly string[];
  readonly logger: Pick<Logger, 'level' | 'info' | 'warn' | 'error'>;
}

/** Handles SIGHUP, one reload at a time. */
export class Reloader {
  readonly #dependencies: ReloaderDependencies;
  #config: DaemonConfig;
  /** Already logged. */
  #warnings: readonly string[];
  readonly #turns = new Turns();
  #isStopped = false;

  constructor({ config, warnings }: LoadedConfig, dependencies: ReloaderDependencies) {
    this.#config = config;
    this.#warnings = warnings;
    this.#dependencies = dependencies;
  }

  /** Never rejects: a reload that fails is logged. */
  reload(): Promise<void> {
    const { logger } = this.#dependencies;
    return this.#turns
      .take(() => this.#reload())
      .catch((error: unknown) => {
        const cause = messageOf(error).replaceAll('\n', '. ');
        logger.error(`Reload failed, the running configuration is unchanged. ${cause}`);
      });
  }

  /** From now on a reload does nothing. */
  stop(): void {
    this.#isStopped = true;
  }

  async #reload(): Promise<void> {
    const { load, apply, logger } = this.#dependencies;
    const wanted = await load();
    if (this.#isStopped) return;
    const { config, ...plan } = planReload(this.#config, wanted.config);
    const isIgnored = (key: string): boolean =>
      isInSections(key, this.#dependencies.overridden?.() ?? []);
    const applied = plan.applied.filter((key) => !isIgnored(key));
    const needRestart = plan.needRestart.filter((key) => !isIgnored(key));
    const ignored = [...plan.applied, ...plan.needRestart].filter(isIgnored);
    await apply(config);
    this.#config = config;
    logger.level = config.log.level;
    for (const warning of wanted.warnings) {
      if (!this.#warnings.includes(warning)) logger.warn(warning);
    }
    this.#warnings = wanted.warnings;
    const changes =
      applied.length === 0 ? 'No running setting has changed' : `Applied: ${applied.join(', ')}`;
    logger.info({ applied }, `Configuration reloaded. ${changes}.`);
    if (ignored.length > 0)
      logger.warn(
        { ignored },
        `The cluster settings override the file for ${ignored.join(', ')}. Use \`raftwall config apply\`.`,
      );
    if (needRestart.length === 0) return;
    logger.warn({ needRestart }, `Restart raftwalld to apply: ${needRestart.join(', ')}.`);
  }
}
