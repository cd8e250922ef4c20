import { type Finding, warning } from '../host/finding.ts';

/** Warnings of the daemon's own, which say what to do in the same sentence. */
export function configWarning(text: string): Finding {
  const [found = text, ...rest] = text.split(': ');
  const advice = rest.join(': ');
  return warning('config.warning', {
    found,
    meaning: advice === '' ? 'raftwalld logs this warning at startup' : advice,
    remedy: 'see docs/reference/config.md',
  });
}
