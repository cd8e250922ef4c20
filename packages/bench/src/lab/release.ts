/** The side `release`. */
export const release = { version: '0.6.0', commit: '1e48cdb' } as const;
