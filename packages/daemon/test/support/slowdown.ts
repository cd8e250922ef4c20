/** Multiplies the time that tests wait for a daemon. On an emulated CPU, one takes half a minute to start. */
export const slowdown = Number(process.env['RAFTWALL_TEST_SLOWDOWN'] ?? 1);
