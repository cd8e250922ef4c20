import { formats, type Topic, topic } from '@raftwall/replicator';
import { decodeProfile } from './profile.ts';

export const memberProfile = topic<void, ReturnType<typeof decodeProfile>>(
  'profile',
  formats.none,
  { encode: JSON.stringify, decode: decodeProfile },
);

/** A document of a `Listing`. The request is its digest alone. */
export const listingDocument: Topic<string, string> = topic('', formats.text, formats.text);
