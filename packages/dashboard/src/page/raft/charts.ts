import uPlot from 'uplot';
import { element } from '../common/dom.ts';
import { compactText, latencyText } from '../common/format.ts';
import type { Sample, SampleWindow } from './samples.ts';

interface Line {
  readonly key: keyof Sample;
  readonly label: string;
  /** Told apart by more than a colour. */
  readonly isDashed?: boolean;
}

interface ChartOptions {
  readonly title: string;
  readonly lines: readonly Line[];
  readonly text: (value: number) => string;
  /** Marks of the axis that would be fractions are left out. */
  readonly isWhole?: boolean;
}

const CHARTS: readonly ChartOptions[] = [
  {
    title: 'Kernel events per second',
    lines: [{ key: 'eventsPerSecond', label: 'captured' }],
    text: compactText,
  },
  {
    title: 'Commit latency',
    lines: [
      { key: 'latencyMsP50', label: 'p50' },
      { key: 'latencyMsP99', label: 'p99', isDashed: true },
    ],
    text: latencyText,
  },
  {
    title: 'Flows',
    lines: [{ key: 'flows', label: 'in the table' }],
    text: compactText,
    isWhole: true,
  },
  {
    title: 'Kernel lag',
    lines: [{ key: 'lagEntries', label: 'entries' }],
    text: compactText,
    isWhole: true,
  },
];

/** 1, 2, 5, 10 and so on. */
const WHOLE_STEPS = Array.from(
  { length: 30 },
  (_, at) => [1, 2, 5][at % 3]! * 10 ** Math.floor(at / 3),
);

const HEIGHT = 132;
const SPAN_SECONDS_MIN = 60;

/** The charts, all over the same time. */
export class Charts {
  readonly #charts: readonly Chart[];

  constructor(holder: HTMLElement) {
    this.#charts = CHARTS.map((options) => new Chart(holder, options));
  }

  show(samples: SampleWindow): void {
    for (const chart of this.#charts) chart.show(samples);
  }

  /** Takes the colours of the page as they are now. */
  repaint(): void {
    for (const chart of this.#charts) chart.repaint();
  }

  /** uPlot keeps a chart, with its data, until it is destroyed. */
  destroy(): void {
    for (const chart of this.#charts) chart.destroy();
  }
}

class Chart {
  readonly #options: ChartOptions;
  readonly #plot: uPlot;
  readonly #resizes: ResizeObserver;
  readonly #values: HTMLElement[] = [];

  constructor(holder: HTMLElement, options: ChartOptions) {
    this.#options = options;
    const caption = element('figcaption', {}, element('h3', {}, options.title));
    const swatches = options.lines.map(({ label, isDashed }, at) => {
      const swatch = element('i', {
        class: `swatch line-${at + 1}${isDashed === true ? ' dashed' : ''}`,
        'aria-hidden': 'true',
      });
      const value = element('b', {}, '–');
      this.#values.push(value);
      caption.append(element('span', {}, swatch, `${label} `, value));
      return swatch;
    });
    const canvas = element('div', { class: 'plot', 'aria-hidden': 'true' });
    holder.append(element('figure', {}, caption, canvas));
    const settings = plotSettings(options, { swatches, caption, width: canvas.clientWidth });
    this.#plot = new uPlot(settings, [[], ...options.lines.map(() => [])], canvas);
    this.#resizes = new ResizeObserver(() =>
      this.#plot.setSize({ width: canvas.clientWidth, height: HEIGHT }),
    );
    this.#resizes.observe(canvas);
  }

  show(samples: SampleWindow): void {
    const { lines, text } = this.#options;
    const times = samples.column('atSeconds').map((time) => time ?? 0);
    this.#plot.setData([times, ...lines.map(({ key }) => samples.column(key))]);
    for (const [at, { key }] of lines.entries()) {
      const value = samples.latest?.[key] ?? null;
      this.#values[at]?.replaceChildren(value === null ? '–' : text(value));
    }
  }

  repaint(): void {
    this.#plot.redraw(false, true);
  }

  destroy(): void {
    this.#resizes.disconnect();
    this.#plot.destroy();
  }
}

interface Surroundings {
  /** Bear the colours of the lines. */
  readonly swatches: readonly HTMLElement[];
  /** Bears the colour of the axes. */
  readonly caption: HTMLElement;
  readonly width: number;
}

function plotSettings(options: ChartOptions, { swatches, caption, width }: Surroundings) {
  const quiet = () => colourOf(caption);
  const axis: uPlot.Axis = {
    stroke: quiet,
    font: '11px system-ui, sans-serif',
    ticks: { show: false },
    grid: { stroke: () => fade(quiet(), 0.18), width: 1 },
  };
  const settings: uPlot.Options = {
    width,
    height: HEIGHT,
    // On the right for half of the last time below.
    padding: [8, 24, 0, 0],
    legend: { show: false },
    cursor: { sync: { key: 'raftwall' }, drag: { x: false, y: false }, points: { size: 6 } },
    scales: {
      x: { range: (_plot, min, max) => [Math.min(min, max - SPAN_SECONDS_MIN), max] },
      y: { range: (_plot, _min, max) => [0, max > 0 ? max * 1.15 : 1] },
    },
    axes: [
      {
        ...axis,
        size: 22,
        space: 70,
        values: (_plot, times) => times.map((seconds) => minuteText(seconds)),
      },
      {
        ...axis,
        ...(options.isWhole === true ? { incrs: WHOLE_STEPS } : {}),
        size: 52,
        space: 28,
        values: (_plot, values) => values.map((value) => options.text(value)),
      },
    ],
    series: [
      {},
      ...options.lines.map((line, at) => lineSettings(line, () => colourOf(swatches[at]))),
    ],
  };
  return settings;
}

function lineSettings({ isDashed }: Line, colour: () => string): uPlot.Series {
  return {
    stroke: colour,
    width: 1.5,
    // A latency is known only of moments in which something was committed; one alone is a dot.
    spanGaps: true,
    points: { size: 5, show: (plot, at) => valuesIn(plot.data[at]) === 1 },
    ...(isDashed === true ? { dash: [5, 3] } : { fill: () => fade(colour(), 0.1) }),
  };
}

const valuesIn = (column: ArrayLike<number | null | undefined> = []): number =>
  Array.from(column).filter((value) => typeof value === 'number').length;

/** As a canvas wants it: what variables and the theme come to. */
function colourOf(bearer: Element | undefined): string {
  return bearer === undefined ? 'currentcolor' : getComputedStyle(bearer).color;
}

/** `rgb(1, 2, 3)` with an opacity from 0 to 1. */
function fade(colour: string, opacity: number): string {
  return colour.replace(/^rgb\((.*)\)$/, `rgba($1, ${opacity})`);
}

function minuteText(atSeconds: number): string {
  const date = new Date(atSeconds * 1000);
  const [minutes, seconds] = [date.getMinutes(), date.getSeconds()];
  const clock = `${date.getHours()}:${String(minutes).padStart(2, '0')}`;
  return seconds === 0 ? clock : `${clock}:${String(seconds).padStart(2, '0')}`;
}
