/** The side `release`. */
export const release = { version: '0.5.0', commit: '5c33146' } as const;
