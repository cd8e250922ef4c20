/** A week. Maintenance silences alerts, so a mistyped duration must not last for months. */
export const maintenanceSecondsMax: number = 7 * 86_400;

/** The parameters of `POST /v1/drain`. */
export interface DrainOptions {
  readonly persistent?: boolean;
  readonly forSeconds?: number | undefined;
  readonly force?: boolean;
}
