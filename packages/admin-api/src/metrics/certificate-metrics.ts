import { gauge } from './described-metrics.ts';

/** What is known of the certificates that a node reads. */
export const CERTIFICATE_METRICS = {
  endSeconds: gauge(
    'raftwall_certificate_end_timestamp_seconds',
    "Earliest expiry of this node's certificates, CAs included, as Unix time; 0 without certificates",
  ),
} as const;
