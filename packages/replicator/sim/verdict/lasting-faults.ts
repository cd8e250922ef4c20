import type { Machine } from '../machine.ts';
import type { Site } from '../site.ts';

export interface LastingFault {
  /** Every member has to show one of these codes. `connection` stands for each code of a lost member. */
  readonly codes: readonly string[];
  /** What its machine must have. */
  readonly needs?: 'daemon' | 'kernel' | 'adverts';
  readonly set: (machine: Machine, isOn: boolean, site: Site) => void;
}

const lostMember = ['connection'];

function partition(isMute: boolean): LastingFault {
  return {
    codes: lostMember,
    set: ({ id }, isOn, { network, machines }) => {
      if (!isOn) return network.heal();
      for (const other of machines) {
        network.cut(other.id, id);
        if (isMute) network.cut(id, other.id);
      }
    },
  };
}

/** They last until the operator has seen them. */
export const lastingFaults: Readonly<Record<string, LastingFault>> = {
  'power-loss': { codes: lostMember, set: (it, isOn) => (isOn ? it.losePower() : it.boot()) },
  'killed-daemon': {
    codes: lostMember,
    needs: 'daemon',
    set: (it, isOn) => (isOn ? it.killDaemon() : it.startDaemon()),
  },
  'frozen-daemon': {
    codes: lostMember,
    needs: 'daemon',
    set: ({ daemon }, isOn) => daemon?.process[isOn ? 'freeze' : 'thaw'](),
  },
  'failed-disk': {
    codes: [...lostMember, 'not-ready', 'member-not-ready'],
    needs: 'daemon',
    set: (machine, isOn) => {
      if (isOn) return machine.disk.log.fail(new Error('EIO'));
      machine.killDaemon();
      machine.startDaemon();
    },
  },
  'cut-member-link': partition(true),
  'deaf-member': partition(false),
  'killed-keepalived': {
    codes: ['keepalived-stopped'],
    needs: 'kernel',
    set: (it, isOn) => (isOn ? it.killKeepalived() : it.startKeepalived()),
  },
  'cut-left-link': {
    codes: ['vrrp-fault'],
    needs: 'adverts',
    set: ({ instances }, isOn) => {
      for (const instance of instances) instance.setLink(!isOn);
    },
  },
  'split-vrrp': {
    codes: ['split-brain'],
    needs: 'adverts',
    set: ({ instances }, isOn) => {
      for (const instance of instances) instance.isSplit = isOn;
    },
  },
  'flushed-ruleset': {
    codes: ['not-ready', 'member-not-ready'],
    needs: 'kernel',
    set: ({ conntrack }, isOn) => {
      conntrack.hasRuleset = !isOn;
    },
  },
  'lost-events': {
    codes: ['proof-failed'],
    needs: 'kernel',
    set: ({ conntrack, daemon }, isOn) => {
      conntrack.hasEvents = !isOn;
      // The socket reports the loss when it is read again.
      if (!isOn) daemon?.kernel.setOverrun(false);
    },
  },
};

/** @param restarting Its daemon is about to be replaced, so a fault of that would not last. */
export function canHave(
  machine: Machine,
  { needs }: LastingFault,
  restarting: Machine | null,
): boolean {
  if (needs === undefined) return true;
  if (needs === 'daemon') return machine !== restarting;
  if (machine.isWitness) return false;
  // A new daemon cannot see a FAULT that began before it, and in mode strict a standby is always in FAULT.
  return needs === 'kernel' || (machine !== restarting && machine.plan.mode !== 'strict');
}
