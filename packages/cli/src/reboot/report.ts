import { type Style, styled, type Terminal } from '../terminal.ts';

/** One reason for or against a reboot. */
export interface Point {
  /** `note`: a consequence of the reboot. `check`: raftwall cannot decide it. `stop`: it forbids the reboot. */
  readonly result: 'ok' | 'note' | 'check' | 'stop';
  readonly message: string;
}

export interface RebootReport {
  /** null if the operator has to check something first. */
  readonly safe: boolean | null;
  readonly summary: string;
  /** The worst last. */
  readonly points: readonly Point[];
}

const styles: Readonly<Record<Point['result'], Style>> = {
  ok: 'good',
  note: 'dim',
  check: 'warn',
  stop: 'bad',
};

export function point(result: Point['result'], message: string): Point {
  return { result, message };
}

export function reportOf(node: string, found: readonly Point[]): RebootReport {
  const points = Object.keys(styles).flatMap((it) => found.filter(({ result }) => result === it));
  switch (points.at(-1)?.result) {
    case 'stop':
      return { safe: false, summary: `Do not reboot ${node} yet.`, points };
    case 'check': {
      const summary = `${node} can be rebooted once you have checked the points above.`;
      return { safe: null, summary, points };
    }
    default:
      return { safe: true, summary: `${node} can be rebooted now.`, points };
  }
}

export function reportText({ points, summary }: RebootReport, terminal: Terminal): string {
  const lines = points.map(
    ({ result, message }) => `${styled(terminal, styles[result], result.padEnd(5))}  ${message}\n`,
  );
  return `${lines.join('')}${styled(terminal, 'bold', summary)}\n`;
}
