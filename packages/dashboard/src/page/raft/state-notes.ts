import type { NodeStatus } from '@raftwall/admin-api/client';
import { pluralText } from '../common/format.ts';
import type { Note } from './kernel-facts.ts';

/** The cluster settings, the replicated sets, the spare links and the restore at the last boot. */
export function stateNotes({ settings, sets = [], members, restore }: NodeStatus): Note[] {
  return [
    ...(settings ? [{ name: 'Settings', text: settingsText(settings) }] : []),
    ...(restore ? [{ name: 'Last boot', text: restore.description }] : []),
    ...sets.map(({ name, elements, error }) => ({
      name: `Set ${name}`,
      text: error ?? pluralText(elements, 'element'),
    })),
    ...members.flatMap(({ id, links = [] }) => {
      const text = links.map((it) => `${it.address} ${it.state.replace('-', ' ')}`).join(', ');
      return text === '' ? [] : { name: `Links to ${id}`, text };
    }),
  ];
}

function settingsText({ revision, sections }: NonNullable<NodeStatus['settings']>): string {
  return sections.length === 0
    ? "from this node's file"
    : `revision ${revision}: ${sections.join(', ')}`;
}
