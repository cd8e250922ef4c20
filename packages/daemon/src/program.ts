import { Command } from 'commander';
import { VERSION } from './version.ts';

const CONFIG_FILE_DEFAULT = '/etc/raftwall/raftwall.yaml';

/** `raftwalld` with its options and help. */
export function createDaemonProgram(): Command {
  return new Command('raftwalld')
    .description("Replicate this firewall's connection-tracking table to its cluster")
    .version(VERSION)
    .option('-c, --config <file>', 'configuration file (YAML)', CONFIG_FILE_DEFAULT)
    .option('--check', 'validate the configuration and exit', false)
    .option('--keepalived-config', 'generate a keepalived.conf for this node and exit', false)
    .option('--restore <file>', 'restore a backup into the empty data directory and exit')
    .option('--alone', 'with --restore: make this member the only voter', false)
    .option(
      '--recover',
      'make this member a one-node cluster after a permanent loss of quorum, and exit',
      false,
    )
    .allowExcessArguments(false);
}
