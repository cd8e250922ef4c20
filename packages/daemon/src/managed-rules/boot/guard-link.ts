import { existsSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { listBaseChains } from '@raftwall/netlink/internal';
import { isOwnTable } from '../../config/table-names.ts';
import { runTool } from '../../runtime/tool-output.ts';

/** The marks that raftwalld and `deploy/systemd/guard rules` exchange. A boot removes them. */
export class GuardLink {
  readonly #directory: string;

  /** @param root `/`, or another root that has raftwall.yaml in `etc/raftwall` */
  constructor(root: string) {
    this.#directory = join(root, 'run/raftwall-rules');
  }

  /** Whether the guard has blocked forwarding in this boot. Without systemd it has not. */
  get hasRun(): boolean {
    return existsSync(this.#directory);
  }

  /** The guard or nftables.service has loaded the rules. */
  get hasLoaded(): boolean {
    return existsSync(join(this.#directory, 'loaded'));
  }

  /** raftwalld has ended the block. */
  get isDone(): boolean {
    return existsSync(this.#mark('done'));
  }

  /** false also after an operator has ended the block. */
  get isBlocking(): boolean {
    return listBaseChains().some(({ table, name }) => name === 'no_rules' && isOwnTable(table));
  }

  /** The guard loads nothing after this, not even if raftwalld is killed. It resolves when a load that has begun is over. */
  async hold(): Promise<void> {
    await writeFile(this.#mark('hold'), '');
    await runTool('flock', [this.#directory, 'true']);
  }

  async release(): Promise<void> {
    if (this.hasRun) await rm(this.#mark('hold'), { force: true });
  }

  async endBlock(): Promise<void> {
    if (this.hasRun) await writeFile(this.#mark('done'), '');
  }

  #mark(name: string): string {
    return join(this.#directory, 'daemon', name);
  }
}
