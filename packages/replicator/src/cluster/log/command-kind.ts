/** What a log entry of type `normal` can say. The numbers are durable and never reused. */
export const CommandKind = {
  batch: 1,
  activate: 2,
  release: 3,
  member: 4,
  synced: 5,
  alive: 6,
  handover: 7,
  limit: 8,
  digest: 9,
  verify: 10,
  /** It stands for all of `retiredKinds`. */
  retired: 11,
  rollCall: 12,
  feature: 18,
  progress: 19,
  prepare: 20,
  prepared: 21,
  question: 22,
  answer: 23,
  token: 24,
  steering: 25,
  settings: 26,
  sets: 27,
  /** Another command, compressed with DEFLATE (RFC 1951). */
  deflated: 28,
} as const;

/** The requests and answers of `verify` and of the survey, which are calls now. Stored logs still have them. */
export const retiredKinds: readonly number[] = [11, 13, 14, 15, 16, 17];
