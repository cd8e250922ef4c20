/** The start of `notReadyReason` on a firewall that has joined with an error. The error follows. */
export const JOIN_CHECK_FAILED = 'it takes no traffic until its checks pass. ';
