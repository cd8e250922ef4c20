/** Of an nftables file with its includes, apart from those of rules.d. */
export const rulesBytesMax = 2 * 1024 * 1024;

/** Of the reason that is given for a change. */
export const messageLengthMax = 200;

/** The time in which new rules must be confirmed. */
export const confirmSeconds = { min: 1, default: 60, max: 3_600 } as const;
