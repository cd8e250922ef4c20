import type { KeepalivedConf } from '@raftwall/keepalived/conf';
import type { NodeStatus } from '@raftwall/replicator';
import type { DaemonConfig } from '../../config/options.ts';
import { configWarnings } from '../../config/warnings.ts';
import { withOneIpvsFinding } from '../kernel/ipvs-checks.ts';
import { rulesetTexts } from '../ruleset/ruleset-checks.ts';
import { hostChecksFor } from './check-list.ts';
import type { Finding } from './finding.ts';
import type { Host } from './host.ts';
import { type Inputs, runChecks } from './host-check.ts';
import { siteOf, vrrpInForce } from './site.ts';

/** Each is null if it cannot be read. */
interface Sources {
  readonly config: DaemonConfig | null;
  readonly conf: KeepalivedConf | null;
  readonly status: NodeStatus | null;
}

/** Runs all checks of this machine, for `doctor`. */
export async function checkOnce(
  { config, conf, status }: Sources,
  host: Host,
): Promise<readonly Finding[]> {
  const inputs: Inputs = {
    config,
    conf,
    warnings: config && configWarnings(config),
    vrrp: vrrpInForce(config),
    rules: config?.node.witness ? null : await rulesetTexts(host),
    ...siteOf(status, conf),
  };
  return withOneIpvsFinding(await runChecks(hostChecksFor(config), inputs, host));
}
