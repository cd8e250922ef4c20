/** What a FIFO line is about. */
type VrrpSubject = 'INSTANCE' | 'GROUP';

/** The words that keepalived writes. Those with an underscore are notices. Of a changed priority it says `BACKUP_PRIORITY` also in
 * FAULT, and at a reload in MASTER (keepalived#2631, and so does 2.2.7): that says nothing of the state. */
const STATES = {
  MASTER: 'MASTER',
  MASTER_RX_LOWER_PRI: 'MASTER',
  MASTER_PRIORITY: null,
  BACKUP: 'BACKUP',
  BACKUP_PRIORITY: null,
  FAULT: 'FAULT',
  STOP: 'STOP',
  DELETED: 'STOP',
} as const;

/** A VRRP state as a FIFO line tells it; a deleted instance counts as stopped. */
export type VrrpLineState = NonNullable<(typeof STATES)[keyof typeof STATES]>;

/** One understood line of keepalived's `vrrp_notify_fifo`. */
export interface VrrpLine {
  readonly subject: VrrpSubject;
  readonly name: string;
  /** null: only the priority has changed. */
  readonly state: VrrpLineState | null;
  /** 0 to 255; groups have 0. */
  readonly priority: number;
}

const LINE = /^(INSTANCE|GROUP) "([^"]{1,256})" ([A-Z_]+) (\d{1,3})$/;

/**
 * Reads `INSTANCE "VI_1" MASTER 100` or `GROUP "G1" MASTER 0`, without the line feed.
 * @returns the line, or null if it is anything else
 */
export function parseVrrpLine(text: string): VrrpLine | null {
  const match = LINE.exec(text);
  if (match === null) return null;
  const [, subject, name, word, priority] = match as unknown as [
    string,
    VrrpSubject,
    string,
    string,
    string,
  ];
  if (!Object.hasOwn(STATES, word) || Number(priority) > 255) return null;
  return { subject, name, state: STATES[word as keyof typeof STATES], priority: Number(priority) };
}
