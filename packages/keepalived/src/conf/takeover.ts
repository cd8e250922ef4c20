import { onlyHandlesFlows } from './flow-scripts.ts';
import { all, type Statement } from './statements.ts';
import { commandOf } from './tracking.ts';
import { destinationOf } from './virtual-routes.ts';

/** The routes and ip rules that a firewall gets only as MASTER, so that a standby rightly lacks them. */
export interface TakeoverAdditions {
  /** The destinations of `virtual_routes`, in any table, as ADDRESS/LENGTH. */
  readonly routes: readonly string[];
  /** There are `virtual_rules`. */
  readonly hasRules: boolean;
  /** A program may add anything, or a route or rule cannot be recognized in the kernel. */
  readonly isOpenEnded: boolean;
}

/** RTPROT_KEEPALIVED */
const keepalivedProtocol = 18;

/** The additions by keepalived and the scripts that it runs. */
export function additionsIn(top: readonly Statement[]): TakeoverAdditions {
  const settings = inside(top, 'global_defs', 'vrrp_sync_group', 'vrrp_instance');
  const linesOf = (list: string): readonly (readonly string[])[] =>
    inside(settings, list).map(({ keyword, words }) => [keyword, ...words]);
  const routes = linesOf('virtual_routes').map(destinationOf);
  const rules = linesOf('virtual_rules');
  const scripts = [
    ...all(settings, 'notify', 'notify_master'),
    ...all(settings, 'notify_fifo_script', 'vrrp_notify_fifo_script'),
  ];
  const commands = scripts.map(({ text }) => commandOf(text)).filter((it) => it.length > 0);
  return {
    routes: [...new Set(routes.filter((it) => it !== null))],
    hasRules: rules.length > 0,
    isOpenEnded:
      routes.includes(null) ||
      !rules.every(hasKeepalivedProtocol) ||
      !commands.every(onlyHandlesFlows),
  };
}

function inside(statements: readonly Statement[], ...blocks: readonly string[]): Statement[] {
  return all(statements, ...blocks).flatMap(({ body }) => body);
}

/** keepalived sets its protocol on each rule that it tracks, also if the line names another. */
function hasKeepalivedProtocol(rule: readonly string[]): boolean {
  const written = rule.findLast((_, i) => rule[i - 1] === 'protocol');
  return !rule.includes('no_track') || Number(written) === keepalivedProtocol;
}
