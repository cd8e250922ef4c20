import type { FieldReader } from './field-reader.ts';

/** One state of the cluster settings. A command has a whole one, and applies only to the revision before its own. */
export interface SettingsRevision {
  readonly revision: number;
  /** The wall clock of the member that proposed it. */
  readonly atMs: number;
  readonly by: string;
  readonly summary: string;
  /** JSON, which only the daemon reads. */
  readonly sections: string;
  /** From feature level 5: the confirmed nftables ruleset, if there is one. Only the daemon reads it. */
  readonly rules?: string;
}

export const settingsRevisionsKept = 20;

export function settingsFieldsOf(it: SettingsRevision): unknown[] {
  const fields = [it.revision, it.atMs, it.by, it.summary, it.sections];
  return it.rules === undefined ? fields : [...fields, it.rules];
}

export function readSettingsRevision(read: FieldReader): SettingsRevision {
  return {
    revision: read.integer('revision'),
    atMs: read.integer('atMs'),
    by: read.text('by'),
    summary: read.text('summary'),
    sections: read.text('sections'),
    ...(read.hasMore && { rules: read.text('rules') }),
  };
}
