import { type KeepalivedTextKind, keepalivedTextRule } from '@raftwall/keepalived';
import type { DraftConfig, DraftVrrp } from './draft.ts';
import type { Faults, KeyPath } from './fault.ts';
import { describe } from './field.ts';
import { overlap, parsePrefix } from './ip.ts';
import { reportRepeats } from './repeats.ts';
import { DEFAULT_TRACK_FILE } from './vrrp-options.ts';

type DraftInstance = NonNullable<DraftVrrp['instance']>;
type DraftGroup = NonNullable<DraftVrrp['groups']>[number];

/** Reports what is wrong between the keys of `vrrp`. */
export function checkVrrp({ vrrp, cluster }: DraftConfig, faults: Faults): void {
  if (vrrp === undefined || vrrp === null) return;
  checkText(vrrp.fifo, 'word', { at: ['vrrp', 'fifo'], faults });
  if (vrrp.fastFailover && vrrp.mode !== undefined && vrrp.mode !== 'follow')
    faults.add(['vrrp', 'mode'], `is ${vrrp.mode}, but fastFailover is true`, 'follow');
  if (vrrp.groups === null) checkOnlyGroup(vrrp, faults);
  else if (vrrp.groups !== undefined) {
    checkMode(vrrp.mode, vrrp.groups.length, faults);
    checkGroups(vrrp, vrrp.groups, faults);
    checkAddresses(
      vrrp.groups,
      cluster?.virtualAddresses?.map((it) => it.address),
      faults,
    );
  }
}

function checkOnlyGroup(vrrp: DraftVrrp, faults: Faults): void {
  if (vrrp.instance === null) {
    faults.add(
      ['vrrp', 'instance'],
      'is missing, and there is no vrrp.groups either',
      '{ group: NAME } of a vrrp_sync_group or { instance: NAME } of a vrrp_instance',
    );
  }
  if (vrrp.instance) checkInstance(vrrp.instance, ['vrrp', 'instance'], faults);
  const trackFile = vrrp.trackFile === null ? DEFAULT_TRACK_FILE : vrrp.trackFile;
  const place = { at: ['vrrp', 'trackFile'], faults };
  checkText(trackFile, 'shell', place);
  reportFifoAsTrackFile(vrrp.fifo, trackFile, place);
}

/** Names and paths also appear in keepalived.conf, which cannot express every text. */
function checkText(
  text: string | null | undefined,
  kind: KeepalivedTextKind,
  { at, faults }: { at: KeyPath; faults: Faults },
): void {
  const rule = typeof text === 'string' ? keepalivedTextRule(text, kind) : null;
  if (rule === null) return;
  faults.add(at, `is ${describe(text)}, which cannot be written into keepalived.conf`, rule);
}

/** Where VRRP follows the one leader, the addresses of all groups would go where it is. */
function checkMode(mode: DraftVrrp['mode'], groups: number, faults: Faults): void {
  if (mode === undefined || mode === 'follow' || groups <= 1) return;
  faults.add(['vrrp', 'mode'], `is ${mode}, but there are several groups`, 'follow');
}

function checkGroups(vrrp: DraftVrrp, groups: readonly DraftGroup[], faults: Faults): void {
  for (const key of ['instance', 'trackFile'] as const) {
    if (!vrrp[key]) continue;
    faults.add(
      ['vrrp', key],
      'cannot be combined with vrrp.groups',
      `vrrp.groups[].${key} instead`,
    );
  }
  const path = (key: string) => (index: number) => ['vrrp', 'groups', index, key];
  const names = groups.map((group) => group.name);
  reportRepeats(names, path('name'), faults);
  reportRepeats(groups.map(instanceText), path('instance'), faults);
  const trackFiles = groups.map((group) => group.trackFile);
  reportRepeats(trackFiles, path('trackFile'), faults);
  groups.forEach((group, index) => {
    if (group.instance) checkInstance(group.instance, path('instance')(index), faults);
    const place = { at: path('trackFile')(index), faults };
    checkText(group.trackFile, 'shell', place);
    reportFifoAsTrackFile(vrrp.fifo, group.trackFile, place);
    checkSelector(groups, index, faults);
  });
}

function checkInstance(instance: DraftInstance, at: KeyPath, faults: Faults): void {
  const { group, instance: single } = instance;
  checkText(group, 'word', { at: [...at, 'group'], faults });
  checkText(single, 'word', { at: [...at, 'instance'], faults });
  if (group === undefined || single === undefined) return;
  if ((group === null) !== (single === null)) return;
  const problem = group === null ? 'names neither a group nor an instance' : 'names both';
  faults.add(at, problem, 'exactly one of { group: NAME } and { instance: NAME }');
}

function instanceText({ instance }: DraftGroup): string | undefined {
  if (instance?.group) return `group ${instance.group}`;
  return instance?.instance ? `instance ${instance.instance}` : undefined;
}

function reportFifoAsTrackFile(
  fifo: string | undefined,
  trackFile: string | undefined,
  { at, faults }: { at: KeyPath; faults: Faults },
): void {
  if (fifo === undefined || fifo !== trackFile) return;
  faults.add(at, `is ${fifo}, which is vrrp.fifo too`, 'another file in the same directory');
}

/** What moves with a group is a virtual address, and moves with no other. */
function checkAddresses(
  groups: readonly DraftGroup[],
  known: readonly string[] | undefined,
  faults: Faults,
): void {
  const named = new Map<string, string>();
  groups.forEach((group, index) => {
    for (const [place, address] of (group.virtualAddresses ?? []).entries()) {
      const at = ['vrrp', 'groups', index, 'virtualAddresses', place];
      const other = named.get(address);
      if (other !== undefined) {
        faults.add(at, `is ${address}, which group ${other} names too`, 'an address in one group');
      } else if (known !== undefined && !known.includes(address)) {
        faults.add(
          at,
          `is ${address}, which is not a virtual IP`,
          'one of cluster.virtualAddresses',
        );
      }
      named.set(address, group.name ?? '?');
    }
  });
}

/** With several groups every flow must belong to at most one of them. */
function checkSelector(groups: readonly DraftGroup[], index: number, faults: Faults): void {
  const select = groups[index]?.select;
  const at = ['vrrp', 'groups', index, 'select'];
  if (select === undefined || (select === null && groups.length === 1)) return;
  const allowed = '{ zones: [NUMBER, ...], prefixes: [PREFIX, ...] }, at least one of the two';
  if (select === null) {
    faults.add(at, 'is missing, but there are several groups', allowed);
    return;
  }
  if (select.zones?.length === 0 && select.prefixes?.length === 0) {
    faults.add(at, 'selects nothing', allowed);
  }
  for (const earlier of groups.slice(0, index)) {
    const shared = sharedSelection(earlier.select, select);
    if (shared === null) continue;
    const problem = `selects ${shared}, which group ${earlier.name ?? '?'} selects too`;
    faults.add(at, problem, 'selectors without a common flow');
  }
}

type DraftSelector = DraftGroup['select'];

/** What both take; null if their zones or their prefixes keep them apart, or if they name nothing alike: then the first group has the flow. */
function sharedSelection(left: DraftSelector, right: DraftSelector): string | null {
  const zones = shared(left?.zones, right?.zones, (a, b) => a === b);
  const prefixes = shared(left?.prefixes, right?.prefixes, touches);
  if (zones?.length === 0 || prefixes?.length === 0) return null;
  if (prefixes !== null) return `${prefixes[0]}`;
  return zones === null ? null : `zone ${zones[0]}`;
}

/** Those of `right` that `left` takes too; null if one of them names none, which keeps nothing apart. */
function shared<T>(
  left: readonly T[] | undefined,
  right: readonly T[] | undefined,
  isShared: (a: T, b: T) => boolean,
): readonly T[] | null {
  if (!left?.length || !right?.length) return null;
  return right.filter((it) => left.some((other) => isShared(other, it)));
}

function touches(left: string, right: string): boolean {
  const [a, b] = [parsePrefix(left), parsePrefix(right)];
  return a !== null && b !== null && overlap(a, b);
}
