import { formats, type Topic } from '@raftwall/replicator';
import { decodeProfile } from './profile.ts';

export const memberProfile: Topic<void, ReturnType<typeof decodeProfile>> = {
  name: 'profile',
  request: formats.none,
  answer: { encode: JSON.stringify, decode: decodeProfile },
};

/** A document of a `Listing`. The request is its digest alone. */
export const listingDocument: Topic<string, string> = {
  name: '',
  request: formats.text,
  answer: formats.text,
};
