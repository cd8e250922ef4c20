/**
 * How a profile is made. Digests are comparable only within one method, so all members use the newest one that all of them know.
 * A member that compares the others with an older method would report differences that do not exist.
 *
 * - `savedTables`, up to release 0.4.0: `iptables-save` stands for each table that it lists.
 * - `nativeParts` adds the rules that this tool leaves out, and the bridges of containers.
 */
export const Method = { savedTables: 1, nativeParts: 2 } as const;

export const NEWEST_METHOD: number = Method.nativeParts;
