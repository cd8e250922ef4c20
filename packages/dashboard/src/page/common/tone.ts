/** How something is meant. */
export type Tone = 'good' | 'warning' | 'bad' | 'active' | 'plain';

/** They differ in shape too: colours alone do not tell states apart for everybody. */
export const SIGNS: Readonly<Record<Tone, string>> = {
  good: '●',
  warning: '▲',
  bad: '✕',
  active: '◆',
  plain: '○',
};
