/** A setting that is allowed, and yet likely to disappoint. */
export interface ConfigWarning {
  readonly found: string;
  readonly meaning?: string;
  readonly remedy: string;
}

export function warningText({ found, meaning, remedy }: ConfigWarning): string {
  return meaning === undefined ? `${found}: ${remedy}` : `${found}: ${meaning}; ${remedy}`;
}
