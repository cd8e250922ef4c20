/** The period of the checks while nothing is in doubt. */
export const roundMs = 2_000;
/** A probe that has no reply by then is missed, and is repeated. */
export const retryMs = 170;
/** Most replies are there by then. */
export const replyMs = 10;
/** A firewall that has sent nothing for so long takes no part in the checks. */
export const silentPeerMs = 2.5 * roundMs;
