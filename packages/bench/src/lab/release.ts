/** The side `release`. */
export const release = { version: '0.4.0', commit: '8b71ab8' } as const;
