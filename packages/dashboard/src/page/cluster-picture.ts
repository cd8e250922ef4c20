import type { MemberStatus, NodeStatus } from '@raftwall/admin-api/client';
import { shape } from './dom.ts';
import { listText } from './format.ts';
import { memberState, type Traffic } from './member-state.ts';

const CARD = { width: 128, height: 58, top: 62 };
const SPACING = 168;
const TRAFFIC_TOP = 168;
const HEIGHT = 196;

/** What the picture is made from. */
export type PictureModel = Pick<NodeStatus, 'members' | 'leader'> & Traffic;

/** Above the members the log goes from the leader to the others; below, traffic goes through who is active. */
export function clusterPicture(model: PictureModel): SVGElement[] {
  const { members } = model;
  const width = Math.max(1, members.length) * SPACING;
  const middles = new Map(members.map(({ id }, place) => [id, (place + 0.5) * SPACING]));
  const picture = shape(
    'svg',
    { viewBox: `0 0 ${width} ${HEIGHT}`, role: 'img', 'aria-label': pictureText(model) },
    ...logLinks(model, middles),
    ...trafficPath(model, middles, width),
    ...members.map((member) => card(member, model, middles.get(member.id) ?? 0)),
  );
  return [picture];
}

/** The picture in words. */
function pictureText({ members, leader, carriers }: PictureModel): string {
  const lost = members.filter(({ reachable }) => !reachable).map(({ id }) => id);
  return [
    `${members.length} members.`,
    leader === null ? 'No leader.' : `${leader} is the leader.`,
    `Traffic passes through ${listText(carriers) || 'no known firewall'}.`,
    lost.length === 0 ? 'All are reachable.' : `Unreachable: ${listText(lost)}.`,
  ].join(' ');
}

type Middles = ReadonlyMap<string, number>;

function logLinks(model: PictureModel, middles: Middles): SVGElement[] {
  const from = middles.get(model.leader ?? '');
  if (from === undefined) return [];
  return model.members
    .filter(({ id }) => id !== model.leader)
    .map((member) => {
      const to = middles.get(member.id) ?? 0;
      const peak = CARD.top - 22 - Math.min(28, Math.abs(to - from) / 12);
      const path = `M${from} ${CARD.top} C${from} ${peak} ${to} ${peak} ${to} ${CARD.top}`;
      return shape('path', { class: member.reachable ? 'log' : 'log lost', d: path });
    });
}

function trafficPath(model: PictureModel, middles: Middles, width: number): SVGElement[] {
  const bottom = CARD.top + CARD.height;
  const drops = model.carriers.flatMap((id) => {
    const x = middles.get(id);
    return x === undefined
      ? []
      : [shape('path', { class: 'drop', d: `M${x} ${bottom} V${TRAFFIC_TOP}` })];
  });
  const arrow = (x: number, direction: 1 | -1) =>
    shape('path', {
      class: 'traffic',
      d: `M${x - 7 * direction} ${TRAFFIC_TOP - 5} L${x} ${TRAFFIC_TOP} L${x - 7 * direction} ${TRAFFIC_TOP + 5}`,
    });
  return [
    shape('path', { class: 'traffic', d: `M12 ${TRAFFIC_TOP} H${width - 12}` }),
    arrow(width - 12, 1),
    arrow(12, -1),
    ...drops,
    shape('text', { class: 'label', x: '14', y: String(TRAFFIC_TOP + 20) }, 'traffic'),
    shape('text', { class: 'label', x: '14', y: '16' }, 'replicated log'),
  ];
}

function card(member: MemberStatus, model: PictureModel, middle: number): SVGElement {
  const { id } = member;
  const left = middle - CARD.width / 2;
  const isActive = model.carriers.includes(id);
  const classes = ['card', isActive ? 'active' : '', member.reachable ? '' : 'lost'];
  const text = (kind: string, y: number, content: string) =>
    shape(
      'text',
      { class: kind, x: String(middle), y: String(y), 'text-anchor': 'middle' },
      content,
    );
  return shape(
    'g',
    { class: classes.join(' ').trim() },
    shape('rect', {
      x: String(left),
      y: String(CARD.top),
      width: String(CARD.width),
      height: String(CARD.height),
      rx: '7',
    }),
    text('name', CARD.top + 25, id === model.leader ? `★ ${id}` : id),
    text(
      'state',
      CARD.top + 44,
      member.reachable ? memberState(member, model).text : 'unreachable',
    ),
  );
}
