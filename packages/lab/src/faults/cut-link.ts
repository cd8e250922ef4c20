import { setTimeout as sleep } from 'node:timers/promises';
import type { LinkName } from '../topology.ts';
import type { Fault } from './fault.ts';

function cutLink(link: LinkName, name: string, title: string): Fault {
  return {
    name,
    title,
    isOwnPart: link === 'members',
    control: 'same',
    async inject({ cluster: { topology }, victim, outageMs }) {
      await topology.setLink(victim.index, link, 'down');
      return async () => {
        await sleep(outageMs);
        await topology.setLink(victim.index, link, 'up');
      };
    },
  };
}

/** The cable towards A is pulled. */
export const cutLeftLink = cutLink('left', 'cut-left-link', 'the cable towards A is pulled');

/** A minority partition of one, while VRRP is whole. */
export const cutMemberLink = cutLink(
  'members',
  'cut-member-link',
  'the member link is cut; VRRP works',
);

/** No member reaches another, so there is no quorum anywhere. */
export const lostQuorum: Fault = {
  name: 'lost-quorum',
  title: 'the switch of the member links fails, and the quorum is lost',
  roles: ['active'],
  isOwnPart: true,
  control: 'same',
  async inject(scene) {
    const cuts = scene.cluster.powered.map((victim) => cutMemberLink.inject({ ...scene, victim }));
    const mends = await Promise.all(cuts);
    return async () => {
      await Promise.all(mends.map((mend) => mend()));
    };
  },
};
