import { durationText } from '@raftwall/admin-api/client';
import type { Action } from '@raftwall/replicator';
import { pluralText } from '@raftwall/replicator/wording';
import type { NewEvent } from './stored-event.ts';

/** A process's first netlink socket has its pid as port id. Later ones get numbers beyond every pid. */
const pidMax = 2 ** 22;

export function actionEvent(action: Action, node: string): NewEvent {
  const { atMs } = action;
  switch (action.kind) {
    case 'drain':
      return { kind: 'drain', atMs, message: `An operator drained ${node}.` };
    case 'undrain':
      return { kind: 'drain', atMs, message: `An operator returned ${node} to service.` };
    case 'maintenance': {
      const message = `An operator drained ${node} for up to ${durationText(action.durationMs)} of maintenance.`;
      return { kind: 'drain', atMs, message };
    }
    case 'maintenance-ended': {
      const reason = action.isBack ? 'it is back after a reboot' : 'the deadline has passed';
      return { kind: 'drain', atMs, message: `The maintenance of ${node} has ended: ${reason}.` };
    }
    case 'forced-removal': {
      const { member } = action;
      const message = `The member ${member} was removed by force, without a quorum.`;
      return {
        kind: 'members',
        atMs,
        severity: 'warning',
        message,
        details: { member, forced: true },
      };
    }
    case 'move':
      return moveEvent(action);
    case 'failback-waits': {
      const { origin, difference } = action;
      const message = `${node} leaves the traffic on ${origin} while they differ. ${difference}`;
      return { kind: 'move', topic: 'waits', atMs, severity: 'warning', message };
    }
    case 'stop-keeps': {
      const message = `${node} keeps the traffic while its raftwalld is stopped, because sessions could fail on the other firewalls. ${action.reason}`;
      return { kind: 'move', topic: 'stop', atMs, severity: 'warning', message };
    }
    case 'limit': {
      const message = `An operator limited the table to ${pluralText(action.flowsMax, 'flow')}.`;
      return { kind: 'settings', topic: 'limit', atMs, message };
    }
    case 'delete':
      return orderEvent(action);
    case 'foreign-delete':
      return foreignEvent(action);
  }
}

/** @param by the name of a requester of the API */
export function authorText(by: string | null): string {
  if (by === null) return 'An operator';
  return by === 'local administrator' ? 'The local administrator' : `The API token ${by}`;
}

function moveEvent(action: Action & { kind: 'move' }): NewEvent {
  const { atMs, move, isForced, origin, target, result, message, isUndone, tries = 1 } = action;
  const results = { passed: 'worked', failed: 'failed', untested: 'could not be judged' };
  const name = isForced ? `${move} --force` : move;
  const undone = isUndone ? `, and the traffic returned to ${origin}` : '';
  return {
    kind: 'move',
    topic: result,
    atMs,
    severity: result === 'failed' ? 'warning' : 'info',
    message: `The move to ${target} (${name}) ${results[result]}${tries > 1 ? ` in try ${tries}` : ''}${undone}. ${message}`,
    details: {
      move,
      from: origin,
      to: target,
      result,
      returned: isUndone,
      ...(isForced && { forced: true }),
      ...(tries > 1 && { tries }),
    },
  };
}

function orderEvent({
  atMs,
  by,
  filter,
  flows,
  sample,
  error,
}: Action & { kind: 'delete' }): NewEvent {
  const deleted = `${error === null ? '' : 'at least '}${pluralText(flows, 'flow')}`;
  const failure = error === null ? '' : ` The delete did not finish: ${error}.`;
  return {
    kind: 'delete',
    topic: topicOf(by, flows),
    atMs,
    severity: error === null ? 'info' : 'warning',
    message: `${authorText(by)} deleted ${deleted} (${filter || 'no filter'}).${failure}`,
    sample,
    details: { by, filter, flows },
  };
}

function foreignEvent(action: Action & { kind: 'foreign-delete' }): NewEvent {
  const { atMs, portId, program, flows, sample, isUndone } = action;
  const pid = portId > 0 && portId <= pidMax ? portId : null;
  const name = program === null ? 'A program such as conntrack' : `The program ${program}`;
  const author = pid === null ? name : `${name} (pid ${pid})`;
  return {
    kind: 'delete',
    topic: topicOf(program, flows),
    atMs,
    message: `${author} deleted ${pluralText(flows, 'flow')}.${isUndone ? ' The delete was not replicated.' : ''}`,
    sample,
    details: { by: program, pid, flows, replicated: !isUndone },
  };
}

/** A flush must not get lost among the small deletes of the same author. */
function topicOf(author: string | null, flows: number): string {
  return `${author} ${String(flows).length}`;
}
