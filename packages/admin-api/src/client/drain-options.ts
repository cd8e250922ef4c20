/** A week. Maintenance silences alerts, so a mistyped duration must not last for months. */
export const maintenanceSecondsMax: number = 7 * 86_400;

/** The longest `waitSeconds` of a move. */
export const moveWaitSecondsMax = 120;

/** The parameters of `POST /v1/drain`. */
export interface DrainOptions {
  readonly persistent?: boolean;
  readonly forSeconds?: number | undefined;
  readonly force?: boolean;
  readonly waitSeconds?: number | undefined;
}
