import type { Command } from 'commander';
import { SOCKET_DEFAULT } from './socket-path.ts';

/** Adds the options that every command takes. */
export function addGlobalOptions(command: Command): Command {
  return command
    .option(
      '--socket <path>',
      `the daemon's socket (default: $RAFTWALL_SOCKET or ${SOCKET_DEFAULT})`,
    )
    .option('--url <url>', 'connect to the API at this URL instead')
    .option('--token-file <file>', 'with --url: file that contains the bearer token')
    .option('--ca-file <file>', "with --url: CA (PEM) of the API's certificate")
    .option('--json', 'print JSON')
    .option('--verbose', 'also print details that need no action, such as passed checks');
}
