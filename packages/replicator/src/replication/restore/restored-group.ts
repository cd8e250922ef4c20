import type { Activity } from '../../base/ports.ts';
import type { Input, Role, RoleState } from '../../cluster/role/state.ts';
import type { GroupContext } from '../group-context.ts';
import type { Applier } from '../inject/applier.ts';
import type { Promotion } from '../resync/promotion.ts';

/** A traffic group, as the restore and the saved flows use it. */
export interface RestoredGroup {
  readonly name: string;
  readonly activity: Activity;
  readonly state: Readonly<RoleState>;
  readonly role: Role;
  readonly isActive: boolean;
  /** The number of the open capture gap, or 0. */
  readonly gap: number;
  readonly vipStamps: readonly string[] | null;
  readonly applier: Applier;
  readonly parts: Pick<GroupContext, 'admission' | 'domain' | 'revoked' | 'tenure'> & {
    readonly applier: Applier;
    readonly promotion: Pick<Promotion, 'forget'>;
  };
  dispatch(input: Input): void;
}
