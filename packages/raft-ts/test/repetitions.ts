/** How often a test repeats itself with other random values: `full` times in the long tests, a fifth of that in the gate. */
export function repetitions(full: number): number {
  return process.env['RAFTWALL_TEST_LONG'] ? full : Math.ceil(full / 5);
}
