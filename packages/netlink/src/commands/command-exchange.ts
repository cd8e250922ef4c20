import { constants } from 'node:os';
import { SUBSYSTEM_CTNETLINK } from '../conntrack/ctnetlink-protocol.ts';
import { DatagramRing } from '../reading/datagram-ring.ts';
import { receiveNow } from '../reading/receive-loop.ts';
import { lastErrno, libc } from '../socket/libc.ts';
import { MESSAGE_HEADER_BYTES, NLMSG_ERROR } from '../socket/netlink-protocol.ts';
import { type CommandPlace, UNANSWERED } from './command-queue.ts';

const ANSWERS = 128;
const ANSWER_BYTES_MAX = 2048;

/** One for each thread: no answer stays in it between calls. */
const answers = DatagramRing.allocate(ANSWERS, ANSWER_BYTES_MAX);
answers.prepareWriter();

/** Sends the batch in `place`, and puts the answers there. It blocks while another program holds ctnetlink's lock. */
export function exchange(fd: number, place: CommandPlace): void {
  if (libc.send(fd, place.request, place.requestLength, 0) >= 0) readAnswers(fd, place);
  else place.errnos.fill(lastErrno(), 0, place.count);
}

/** The kernel has processed a batch when `send` returns, so an answer that is not queued by then is lost. */
export function readAnswers(fd: number, place: CommandPlace): void {
  const overruns = answers.overruns();
  let isComplete = false;
  while (!isComplete && receiveNow(fd, answers) > 0) isComplete = collect(place);
  const isLost = !isComplete || answers.overruns() !== overruns;
  settleUnanswered(place, isLost ? constants.errno.ENOBUFS : 0);
}

/** Only the last message asks for an acknowledgement: no answer means done, unless answers were lost. */
function settleUnanswered(place: CommandPlace, errno: number): void {
  const { errnos, count } = place;
  for (let index = 0; index < count; index++) {
    if (errnos[index] === UNANSWERED) errnos[index] = errno;
  }
}

/** @returns Whether the answer to the last message was among them. */
function collect(place: CommandPlace): boolean {
  let last = false;
  while (answers.nextDatagram()) {
    const view = answers.view;
    for (let at = answers.offset; answers.end - at >= MESSAGE_HEADER_BYTES; ) {
      const length = view.getUint32(at, true);
      if (length < MESSAGE_HEADER_BYTES || length > answers.end - at) break;
      last = answer(place, view, at, length) || last;
      at += (length + 3) & ~3;
    }
  }
  return last;
}

function answer(place: CommandPlace, view: DataView, at: number, length: number): boolean {
  const type = view.getUint16(at + 4, true);
  const index = (view.getUint32(at + 8, true) - place.firstSequence) >>> 0;
  if (index >= place.count) return false;
  if (type === NLMSG_ERROR && length >= MESSAGE_HEADER_BYTES + 4) {
    const errno = -view.getInt32(at + MESSAGE_HEADER_BYTES, true);
    // An acknowledgement does not hide that the answer found no room.
    if (place.errnos[index] === UNANSWERED) place.errnos[index] = errno;
    return index === place.count - 1;
  }
  if (type >>> 8 === SUBSYSTEM_CTNETLINK && !place.append(answers.words, at, length)) {
    place.errnos[index] = constants.errno.EMSGSIZE;
  }
  return false;
}
