import { defaulted, mapping, optional, required } from './field.ts';
import { type Endpoint, endpoint } from './net-fields.ts';
import { absolutePath } from './scalar-fields.ts';

/** Certificate of the API; with `ca`, clients must show a certificate of that authority. Absolute paths. */
interface ApiTlsFiles {
  readonly cert: string;
  readonly key: string;
  readonly ca: string | null;
}

/** Where the admin API listens. */
export interface ApiOptions {
  /** Absolute path of the administrator's Unix socket, at most 99 bytes. */
  readonly socket: string;
  /** Also over TCP; null means no TCP. Beyond loopback only with `tls` and `tokensFile`. */
  readonly listen: Endpoint | null;
  readonly tls: ApiTlsFiles | null;
  /** Absolute path; lines `NAME ROLE sha256:HEX`. */
  readonly tokensFile: string | null;
}

/** `sockaddr_un.sun_path` holds 107 bytes and a zero (unix(7)); the socket is first made under a name longer by up to 8. */
const SOCKET_PATH_BYTES_MAX = 99;

const apiTlsFields = {
  cert: required('Certificate (PEM) of the API.', absolutePath()),
  key: required('Private key (PEM) of the certificate.', absolutePath()),
  ca: optional(
    'CA certificates (PEM). If set, clients must present a certificate from this CA.',
    absolutePath(),
  ),
};

/** Keys of `api`. */
export const apiFields = {
  socket: defaulted(
    'Unix socket of the local administrator (file mode 0600).',
    absolutePath(SOCKET_PATH_BYTES_MAX),
    '/run/raftwall/raftwall.sock',
  ),
  listen: optional(
    'Also serve the API over TCP. An address other than loopback needs `tls` and `tokensFile`. The default port is 7680.',
    endpoint(7680),
  ),
  tls: optional('Certificate of the API over TCP.', mapping(apiTlsFields)),
  tokensFile: optional(
    'File of bearer tokens, one `NAME ROLE sha256:HEX` per line. ROLE is reader, operator or admin. At most 1 MiB. Read at startup and on SIGHUP.',
    absolutePath(),
  ),
};
