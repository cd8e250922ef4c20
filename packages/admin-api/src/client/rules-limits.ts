/** Of an nftables file, without the files that it includes. */
export const rulesBytesMax = 2 * 1024 * 1024;

/** The time in which new rules must be confirmed. */
export const confirmSeconds = { min: 1, default: 60, max: 3_600 } as const;
