import { all, type Statement } from './statements.ts';
import { destinationOf } from './virtual-routes.ts';

/** The routes and ip rules that keepalived adds only as MASTER, so that a standby rightly lacks them. */
export interface TakeoverAdditions {
  /** The destinations of `virtual_routes`, in any table, as ADDRESS/LENGTH. */
  readonly routes: readonly string[];
  /** There are `virtual_rules`. */
  readonly hasRules: boolean;
  /** keepalived runs a script when it enters the state BACKUP. */
  readonly hasBackupScript: boolean;
  /** keepalived runs a script when it enters the state MASTER. */
  readonly hasMasterScript: boolean;
  /** The destination of every route could be read. */
  readonly isWhole: boolean;
}

const scriptsOfAnyState = ['notify', 'notify_fifo_script', 'vrrp_notify_fifo_script'];

export function additionsIn(top: readonly Statement[]): TakeoverAdditions {
  const settings = all(top, 'global_defs', 'vrrp_sync_group', 'vrrp_instance').flatMap(
    ({ body }) => body,
  );
  const linesOf = (list: string): readonly Statement[] =>
    all(settings, list).flatMap(({ body }) => body);
  const routes = linesOf('virtual_routes').map((it) => destinationOf([it.keyword, ...it.words]));
  return {
    routes: [...new Set(routes.filter((it) => it !== null))],
    hasRules: linesOf('virtual_rules').length > 0,
    hasBackupScript: all(settings, 'notify_backup', ...scriptsOfAnyState).length > 0,
    hasMasterScript: all(settings, 'notify_master', ...scriptsOfAnyState).length > 0,
    isWhole: !routes.includes(null),
  };
}
