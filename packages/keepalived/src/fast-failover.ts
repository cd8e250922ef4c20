/** The timing and the priorities of a generated keepalived.conf with `vrrp.fastFailover`. */
export const fastFailover = {
  advertIntervalMs: 20,
  /** More than the widest difference between the priorities, so that readiness still decides. */
  weight: 60,
  /** A standby waits 1/256 of the interval longer for each step of priority. So these keep three firewalls 2 ms apart, and five 1 ms. */
  priorities: [130, 102, 74, 116, 88] as readonly number[],
  /** A MASTER that waits 60 ms for a CPU or for a page of memory loses the VIPs. The limit on CPU time is for a reload. */
  globalLines: ['vrrp_rt_priority 50', 'vrrp_rlimit_rttime 1000000', 'vrrp_no_swap'],
} as const;
