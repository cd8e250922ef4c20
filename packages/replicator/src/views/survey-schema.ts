import { Type } from '@sinclair/typebox';

export const SurveySchema = Type.Object(
  {
    durationMs: Type.Number({ description: 'How long the answers took.' }),
    nodes: Type.Array(
      Type.Object({
        node: Type.String(),
        answered: Type.Boolean({ description: 'Whether the member answered.' }),
        wallClockMs: Type.Number({ description: 'Its wall clock when it answered.' }),
        // `sysctl NAME`, `config KEY`, `ruleset TABLE` and `helpers`.
        facts: Type.Record(Type.String(), Type.String(), {
          description: 'Settings by name. Each table of the ruleset is given as a digest.',
        }),
      }),
    ),
  },
  { $id: 'SurveyReport' },
);
