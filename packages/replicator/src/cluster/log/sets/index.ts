// For the thread that replicates sets, which needs nothing else of this package.
export * from './set-load.ts';
export * from './set-merge.ts';
export * from './set-row.ts';
export * from './set-table.ts';
