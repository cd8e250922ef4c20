/** The period of the checks while no neighbor or route is suspect. */
export const roundMs = 2_000;
/** The period of the MASTER's probes while it forwards packets. */
export const beatMs = 500;
/** A probe that has no reply by then is missed. A later reply still ends the silence. */
export const missMs = 60;
/** A question to another firewall is repeated after this time. */
export const retryMs = 170;
/** Most replies are there by then. */
export const replyMs = 10;
/** A firewall that has sent nothing for so long takes no part in the checks. */
export const silentPeerMs = 2.5 * roundMs;
