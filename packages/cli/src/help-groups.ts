import { type Command, Help, type HelpConfiguration } from 'commander';

const rare = 'Rarely needed:';

/** The top-level commands by task, in the order of the help. Each summary fits on a line of 80 columns. */
const groups: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'Set up:': {
    up: 'set up or update this firewall from its raftwall.yaml',
    init: 'set up the first firewall of a new cluster',
    token: 'create, list or revoke join tokens',
    join: 'add this machine to a cluster',
    trial: 'report on, accept or abort a trial beside conntrackd',
  },
  'Check the cluster:': {
    status: 'show who carries the traffic, and any problems',
    watch: 'show the status live',
    events: 'show what has happened on all members',
    doctor: 'check the kernel, the rules, keepalived and the services',
  },
  'Move the traffic:': {
    drain: 'move the traffic off this firewall, as before a reboot',
    undrain: 'return a drained firewall to service',
    transfer: 'move the VIPs to another firewall',
    drill: 'test a failover with the real traffic',
  },
  'Inspect flows:': {
    flows: 'list, watch, mark or delete flows',
    explain: 'show whether flows would survive a failover',
  },
  'Change the cluster:': {
    config: 'print the configuration, or change the cluster settings',
    rules: 'print or change the nftables rules of all firewalls',
    members: 'list, add, promote or remove members',
    'api-token': 'manage the tokens for the dashboard and Prometheus',
    leave: 'take this machine out of its cluster',
  },
  'Back up and recover:': {
    snapshot: 'save or restore the replicated state',
    recover: 'go on with one member after a permanent loss of quorum',
    reset: "move this member's data aside, so that it can join again",
  },
  [rare]: {
    verify: 'compare the flows of all members',
    failovers: 'list the failovers, with cause and outage',
    activations: 'list the attempts to become the active node',
    expectations: 'list the replicated expectations',
    bugreport: 'archive the status, rules and logs of all members',
    import: 'convert a conntrackd.conf',
    'retire-conntrackd': 'stop conntrackd after a migration',
    'keepalived-update': "add raftwall's lines to keepalived.conf",
    'keepalived-config': 'generate a keepalived.conf',
    'nat-rules': 'print SNAT rules with a port range for each firewall',
    pki: 'create a CA and certificates by hand',
    completion: 'print a completion script for bash, zsh or fish',
    version: 'print the versions of raftwall and raftwalld',
  },
};

/** It runs only when the help is printed. A command's own help has its arguments and its full description. */
export const groupedHelp: HelpConfiguration = {
  visibleCommands(program: Command): Command[] {
    const all = new Help().visibleCommands(program);
    const listed = Object.entries(groups).flatMap(([heading, summaries]) =>
      Object.entries(summaries).flatMap(([name, summary]) => {
        const command = all.find((it) => it.name() === name);
        return command?.helpGroup(heading).summary(summary) ?? [];
      }),
    );
    return [...listed, ...all.filter((it) => !listed.includes(it)).map((it) => it.helpGroup(rare))];
  },
  subcommandTerm: (command) => command.name(),
  // Commander would order the groups as their commands were added.
  groupItems: (_added, visible, groupOf) => new Help().groupItems(visible, visible, groupOf),
};
