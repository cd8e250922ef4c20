import type { VrrpOptions } from '@raftwall/daemon/config';
import { all, type KeepalivedSource, type Statement } from '@raftwall/keepalived/conf';
import { PRIORITY_MAX } from './priorities.ts';
import type { SourceEditor } from './source-editor.ts';

/** The statements that releases up to 0.5.0 added or changed, by their block. Later ones change only `state`. */
const inlineKeywords: Readonly<Record<string, readonly string[]>> = {
  global_defs: [
    'vrrp_higher_prio_send_advert',
    'vrrp_notify_priority_changes',
    'enable_script_security',
  ],
  vrrp_sync_group: ['sync_group_tracking_weight'],
  vrrp_instance: ['state', 'notify_priority_changes'],
};
const addedGroupKeyword = /^(?:group|sync_group_tracking_weight|track_file|track_script)$/;

/** The site's keepalived files at three times. */
interface Versions {
  readonly present: KeepalivedSource;
  readonly before: KeepalivedSource;
  /** As the setup wrote them; null if that was not recorded. */
  readonly written: KeepalivedSource | null;
}

/** Gives the statements of keepalived.conf the values that they had before the setup. */
export class OldValues {
  readonly #versions: Versions;
  readonly #editor: SourceEditor;
  readonly #followed: readonly string[];

  constructor(versions: Versions, editor: SourceEditor, { groups }: VrrpOptions) {
    this.#versions = versions;
    this.#editor = editor;
    this.#followed = groups.map(({ instance }) => instance.name);
  }

  /** @param wasInline The setup wrote raftwall's lines into the file itself. @returns The statements that it has added. */
  restore(wasInline: boolean): readonly Statement[] {
    const { top } = this.#versions.present;
    const instances = all(top, 'vrrp_instance');
    if (!wasInline) return instances.flatMap((head) => this.#restore(head, 'state'));
    return [
      ...instances.flatMap((head) => this.#restorePriority(head)),
      ...top.filter((head) => this.#isAddedGroup(head)),
      ...top.flatMap((head) =>
        (inlineKeywords[head.keyword] ?? []).flatMap((it) => this.#restore(head, it)),
      ),
    ];
  }

  #isAddedGroup(head: Statement): boolean {
    const isFollowed =
      head.keyword === 'vrrp_sync_group' && this.#followed.includes(head.words[0]!);
    const isNew = blocksLike(head, this.#versions.before).length === 0;
    return isFollowed && isNew && head.body.every((it) => addedGroupKeyword.test(it.keyword));
  }

  /** A value that the operator has changed since the setup stays. */
  #restore(head: Statement, keyword: string): readonly Statement[] {
    const { before, written } = this.#versions;
    const isGlobal = head.keyword === 'global_defs';
    const now = all(head.body, keyword).at(-1);
    if (now === undefined || (!isGlobal && blocksLike(head, before).length === 0)) return [];
    const was = lastIn(before, head, keyword);
    const ours = written === null ? now : lastIn(written, head, keyword);
    const text = now.words.join();
    if (text === was?.words.join() || text !== ours?.words.join()) return [];
    if (was === undefined || isGlobal) return [now];
    this.#editor.replace(now, [keyword, ...was.words].join(' '));
    return [];
  }

  /** A priority that the operator has edited or added since is on raftwall's scale, so it moves like the others. */
  #restorePriority(head: Statement): readonly Statement[] {
    const { before, written } = this.#versions;
    const now = all(head.body, 'priority').at(-1);
    const name = head.words[0]!;
    const model = this.#modelOf(name);
    if (now === undefined || model === undefined) return [];
    const ours = priorityIn(written ?? this.#versions.present, model);
    const was = priorityIn(before, model);
    const present = priorityIn(this.#versions.present, name);
    if (ours === undefined || was === undefined || present === undefined || was === ours) return [];
    const isUntouched = model === name && present === ours;
    if (isUntouched && lastIn(before, head, 'priority') === undefined) return [now];
    const moved = Math.max(1, Math.min(PRIORITY_MAX, present + was - ours));
    this.#editor.replace(now, `priority ${present === ours ? was : moved}`);
    return [];
  }

  /** The instance itself. If it is newer than the setup: an older one of its sync group, preferably with the same priority. */
  #modelOf(name: string): string | undefined {
    const { present, before } = this.#versions;
    const isOld = (it: string): boolean => priorityIn(before, it) !== undefined;
    if (isOld(name)) return name;
    const group = present.conf.groups.find(({ members }) => members.includes(name));
    const older = group?.members.filter(isOld) ?? [];
    return older.find((it) => priorityIn(present, it) === priorityIn(present, name)) ?? older[0];
  }
}

function priorityIn({ conf }: KeepalivedSource, instance: string): number | undefined {
  return conf.instances.find(({ name }) => name === instance)?.priority;
}

function blocksLike({ keyword, words }: Statement, { top }: KeepalivedSource): Statement[] {
  return all(top, keyword).filter((it) => it.words[0] === words[0]);
}

function lastIn(source: KeepalivedSource, head: Statement, keyword: string): Statement | undefined {
  const lines = blocksLike(head, source).flatMap(({ body }) => body);
  return all(lines, keyword).at(-1);
}
