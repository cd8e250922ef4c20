import type { Command, Option } from 'commander';
import { createProgram } from '../src/program.ts';
import { commandsBelow } from '../src/program-tree.ts';
import { createVerbProgram } from '../src/verb-program.ts';
import { ownOptions } from './own-options.ts';

const HEAD = `# Command line of raftwall

\`raftwall [--socket PATH | --url URL [--token-file FILE]] COMMAND [--json]\` queries and controls one raftwalld. By default it
connects to the local daemon's socket. Options can come before or after the command.

This page is generated from the code (\`npm run docs\` in \`packages/cli\`).
`;

const EXITS = `## Exit codes

| code | meaning |
|---|---|
| 0 | done; \`verify\`: equal; \`doctor\`: no error |
| 1 | refused or failed; \`verify\`: not equal; \`doctor\`: an error was found; any failure of a conntrackd option |
| 2 | usage error |
| 3 | the daemon cannot be reached |
| 4 | \`status --wait-ready\`, \`members add --wait\`: timeout |
`;

const FLOWS = `## Output of \`flows\`

The format is that of \`conntrack -L\`. \`use=\` is the kernel's reference count, which is not replicated: it is always 1 here.
With \`--json\`, one object per line: \`family\`, \`protocol\`, \`zone\`, \`original\` and \`reply\` (each with \`src\`, \`dst\` and, where the protocol has
ports, \`sport\`, \`dport\`), \`state\`, \`status\`, \`timeoutSeconds\`, \`mark\`, \`node\`. Optional fields are \`helper\`, \`labels\` (bit
numbers), and \`zone\` in a direction that has its own. GRE keys are shown as ports.

To find the client behind a public port: \`raftwall flows -p tcp --nat-address 203.0.113.1 --nat-port 61000\`.
`;

const EXPLAIN = `## Output of \`explain\`

The exit code is 0 whether or not a connection would survive. Scripts read \`survives\` or \`protection\` from \`--json\`.
The text says \`uncertain\` if a problem puts all sessions at risk. The field \`reason\` has one of these values:

| reason | why the flow might not survive |
|---|---|
| \`ends-on-firewall\` | It starts or ends at a firewall's own address. |
| \`nat-to-firewall\` | Its SNAT or port forward uses an [address that only one firewall has](../operations/what-survives.md#nat-addresses). |
| \`protocol\`, \`ignored-address\`, \`ignored-endpoint\`, \`address-not-selected\`, \`zone-not-selected\` | That part of [\`capture.filter\`](config.md#capture) excludes it. |
| \`vip-missing\` | It has NAT to a VIP that is missing in another firewall's keepalived.conf. |
| \`proxied\` | TPROXY, REDIRECT or DNAT gives it to a program on the firewall. DNS and NTP do not lower the coverage. |
| \`ends-on-vip\` | It ends at a program on a VIP, such as HAProxy. Such TCP connections lower the coverage if there are more than six, apart from DNS, NTP, ssh and BGP. |
| \`timeout-policy\` | A rule gives it a [longer timeout](../operations/limits.md#state-that-a-failover-loses) than the default. |
| \`not-admitted\` | It does not yet have the state or mark that \`capture.admit\`, \`tcpStates\` or \`marks\` requires. |
| \`no-group\` | No traffic group selects it. |
| \`table-full\` | raftwall's table has reached its limit. |
| \`unreplied\` | It has had no reply yet. |
| \`mode-none\` | Its replication mode is \`none\`. |
| \`mode-delayed\` | Its replication mode is \`delayed\`, and the delay has not passed. |
| \`no-standby\` | No standby is ready. |
| \`not-on-standby\` | It is missing in the kernel of a ready standby. |
| \`closed\` | The connection has closed, so a standby may lack its entry. That is no fault. |
| \`firewalls-differ\` | It is replicated, but the firewalls' rules or settings [differ](../operations/differences.md). |
| \`path-failed\` | It needs an [interface or route](../operations/path-checks.md) that fails, on its present firewall or on one that would take over. |
| \`path-untested\` | It is unproven: a ready standby has not tested an interface or route that it needs. |
| \`at-risk\` | It is replicated, but \`status\` reports another [risk](../operations/status.md#the-verdict), or has not checked the standby yet. |
`;

const UP = `## Output of \`up\`

The exit code is 0 when the command is done or the node waits for other members, and 1 after an error. \`--json\` has these fields:

| field | meaning |
|---|---|
| \`changed\` | Whether it has changed anything. With \`--dry-run\`: whether it would. |
| \`state\` | \`member\` or \`waiting\` |
| \`waitingFor\` | the ids of the members that a waiting node needs |
| \`actions\`, \`files\` | the steps, and the changes of keepalived's files |
| \`next\` | the steps that are left, such as \`up\` on another member |

With \`--no-start\` or \`--root\`, start raftwalld on all members, run \`up\` again, and only then start keepalived.
If the configuration is \`DIR/etc/raftwall/raftwall.yaml\`, its default paths are below DIR.
`;

const DRAIN = `## Output of \`drain\`

The last line says whether the firewall can be rebooted now. The lines above it give the reasons:

| line | meaning |
|---|---|
| \`ok\` | A check has passed. |
| \`note\` | This is an expected effect of the reboot. |
| \`check\` | raftwall cannot decide this point. Check it yourself before the reboot. |
| \`stop\` | Do not reboot. Fix this, and run \`drain\` again. |

The exit code is 0 once the node is drained, whatever the answer is. Scripts read \`reboot.safe\` from \`--json\`.
It is false if there is a \`stop\`, null if there is a \`check\`, and otherwise true.
Once the traffic has moved, \`drain\` waits up to 6 s for the last packets before it reports whether you can reboot. It does not check that the running rules, addresses and sysctls are saved in files.
`;

/** @returns The reference page of the command line, as Markdown. */
export function cliReference(): string {
  const program = createProgram(() => {});
  const globals = program.options.filter((option) => option.long !== '--version');
  const globalFlags = new Set(globals.map((option) => option.long));
  const commands = commandsBelow(program).map(commandText);
  return [
    HEAD,
    '## Options of every command\n',
    optionTable(globals),
    EXITS,
    '## Commands\n',
    ...commands,
    FLOWS,
    EXPLAIN,
    UP,
    DRAIN,
    "## conntrackd's options\n",
    'These are for existing runbooks and notify scripts. If several are given, the last one applies. Every failure exits 1.\n',
    optionTable(createVerbProgram().options.filter((option) => !globalFlags.has(option.long))),
  ].join('\n');
}

function commandText(command: Command): string {
  const own = ownOptions(command);
  const names = command.registeredArguments.map((argument) =>
    argument.required ? ` <${argument.name()}>` : ` [${argument.name()}]`,
  );
  const above = command.parent?.parent ? `${command.parent.name()} ` : '';
  const heading = `### ${above}${command.name()}${names.join('')}\n\n${sentence(command.description())}\n`;
  return own.length === 0 ? heading : `${heading}\n${optionTable(own)}`;
}

function optionTable(options: readonly Option[]): string {
  const rows = options.map((option) => {
    const { description, defaultValue } = option;
    const suffix = typeof defaultValue === 'string' ? ` (default: ${defaultValue})` : '';
    return `| ${flagsText(option)} | ${description}${suffix} |`;
  });
  return `${['| option | meaning |', '|---|---|', ...rows].join('\n')}\n`;
}

/** The long form comes first. */
function flagsText({ flags, short, long }: Option): string {
  if (short === undefined || long === undefined) return `\`${flags}\``;
  return `\`${flags.slice(flags.indexOf(long))}\`, \`${short}\``;
}

function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
}
