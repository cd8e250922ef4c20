import { type Command, Help, type HelpConfiguration } from 'commander';

/** The top-level commands by task, in the order of the help. */
const groups: Readonly<Record<string, readonly string[]>> = {
  'Set up:': ['init', 'token', 'join', 'trial', 'retire-conntrackd', 'leave'],
  'Check the cluster:': [
    'status',
    'watch',
    'doctor',
    'verify',
    'events',
    'failovers',
    'activations',
    'bugreport',
  ],
  'Inspect flows:': ['flows', 'explain', 'expectations'],
  'Move the traffic:': ['drill', 'transfer', 'drain', 'undrain'],
  'Change the cluster:': ['config', 'members', 'api-token', 'keepalived-update'],
  'Back up and recover:': ['snapshot', 'recover', 'reset'],
  'Generate files:': ['import', 'keepalived-config', 'nat-rules', 'pki', 'completion'],
};

/** It runs only when the help is printed. */
export const groupedHelp: HelpConfiguration = {
  visibleCommands(program: Command): Command[] {
    const all = new Help().visibleCommands(program);
    const listed = Object.entries(groups).flatMap(([heading, names]) =>
      names.flatMap((name) => all.find((it) => it.name() === name)?.helpGroup(heading) ?? []),
    );
    return [
      ...listed,
      ...all.filter((it) => !listed.includes(it)).map((it) => it.helpGroup('Other:')),
    ];
  },
  // Commander would order the groups as their commands were added.
  groupItems: (_added, visible, groupOf) => new Help().groupItems(visible, visible, groupOf),
};
