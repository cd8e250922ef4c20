/** Socket of the local daemon unless told otherwise. */
export const SOCKET_DEFAULT = '/run/raftwall/raftwall.sock';

/** The socket to use without `--socket`. */
export function defaultSocket(variables: NodeJS.ProcessEnv): string {
  return variables['RAFTWALL_SOCKET'] || SOCKET_DEFAULT;
}
