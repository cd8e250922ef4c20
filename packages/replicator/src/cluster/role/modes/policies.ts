import type { VrrpMode } from '../../../base/options.ts';
import { follow } from './follow.ts';
import { lead } from './lead.ts';
import { none } from './none.ts';
import type { ModePolicy } from './policy.ts';
import { strict } from './strict.ts';

const policies: Readonly<Record<VrrpMode, ModePolicy>> = { follow, lead, strict };

/** @param mode null without VRRP */
export function policyOf(mode: VrrpMode | null): ModePolicy {
  return mode === null ? none : policies[mode];
}
