// Public names of earlier releases, as views of the registry and the list of checks. raftwall itself does not use them.
import type { KeepalivedConf } from '@raftwall/keepalived/internal';
import { type HealthCode, problemKinds } from '@raftwall/replicator/internal/health';
import type { DaemonConfig, VrrpOptions } from '../../config/options.ts';
import { scriptAccessChecks, userChecks } from '../keepalived/keepalived-user-checks.ts';
import type { NatContext } from '../ruleset/nat-checks.ts';
import { rulesetTexts } from '../ruleset/ruleset-checks.ts';
import { ofKernel, ofRuleset } from './check-list.ts';
import { type Finding, failed } from './finding.ts';
import type { Host } from './host.ts';
import { runChecks } from './host-check.ts';

type Codes = HealthCode | readonly [warning: HealthCode, error: HealthCode];
type Trouble = Pick<Finding, 'found' | 'meaning' | 'remedy'> & { readonly code?: HealthCode };

/** The usual codes of each check of `doctor`. A finding may name another one. */
export const checkCodes: Readonly<Record<string, Codes>> = /* @__PURE__ */ codesByCheck();

function codesByCheck(): Record<string, Codes> {
  const rows = Object.entries(problemKinds).flatMap(([code, kind]) =>
    [{}, ...Object.values(kind.reasons ?? {})].map((it) => ({
      ...kind,
      ...it,
      code: code as HealthCode,
    })),
  );
  const codes: Record<string, Codes> = {};
  for (const { localCheck, code } of rows) {
    if (localCheck === undefined) continue;
    const own = rows.filter((it) => it.localCheck === localCheck);
    const mild = own.find(({ severity }) => severity === 'warning')?.code ?? code;
    const severe = own.find(({ severity }) => severity === 'error')?.code ?? code;
    codes[localCheck] ??= mild === severe ? code : [mild, severe];
  }
  return codes;
}

/** A check that has passed has no code. */
export function codeOf({ check, severity, code }: Finding): string | undefined {
  if (severity === 'ok') return undefined;
  const codes = code ?? checkCodes[check];
  return typeof codes === 'string' ? codes : codes?.[severity === 'error' ? 1 : 0];
}

export function warning(check: string, trouble: Trouble): Finding {
  return { check, severity: 'warning', ...trouble };
}

export function error(check: string, trouble: Trouble): Finding {
  return { check, severity: 'error', ...trouble };
}

/** @param text One of `LoadedConfig.warnings`. */
export function configWarning(text: string): Finding {
  return failed('config-warning', null, { found: text });
}

export function kernelChecks(host: Host, config: DaemonConfig | null): Promise<Finding[]> {
  return runChecks(ofKernel, { config }, host);
}

/** @param nat null: the configuration cannot be read, so it is not known which addresses move. */
export async function rulesetChecks(host: Host, nat: NatContext | null): Promise<Finding[]> {
  return await runChecks(
    ofRuleset,
    { elsewhere: [], ...nat, rules: await rulesetTexts(host) },
    host,
  );
}

export async function keepalivedUserChecks(
  conf: KeepalivedConf,
  vrrp: VrrpOptions,
  host: Host,
): Promise<Finding[]> {
  return [...(await userChecks(conf, vrrp, host)), ...(await scriptAccessChecks(conf, vrrp, host))];
}
