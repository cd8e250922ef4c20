// Generated keepalived.conf files, and a model of keepalived for them that shares no code with the product.
import fc from 'fast-check';

const kinds = ['script', 'file', 'interface', 'process', 'bfd'] as const;

interface SiteCheck {
  readonly kind: (typeof kinds)[number];
  readonly weight: number;
  readonly reverse: boolean;
  /** The weight is in the list, not in the definition. */
  readonly isInline: boolean;
  readonly on: 'VI_0' | 'both' | 'group';
}

export interface Site {
  readonly layout: 'single' | 'loose' | 'group' | 'weighted group';
  readonly nopreempt: boolean;
  readonly checks: readonly SiteCheck[];
  /** In the order of joining. */
  readonly priorities: readonly number[];
}

const check: fc.Arbitrary<SiteCheck> = fc.record({
  kind: fc.constantFrom('script', ...kinds),
  weight: fc.oneof(fc.constantFrom(0, 0, 1, 2, -20, 50, -60), fc.integer({ min: -253, max: 253 })),
  reverse: fc.constantFrom(false, false, true),
  isInline: fc.boolean(),
  on: fc.constantFrom('VI_0', 'both', 'group'),
});
const priority = fc.oneof(
  { weight: 3, arbitrary: fc.constantFrom(90, 100, 101, 110, 140, 150, 200) },
  { weight: 1, arbitrary: fc.integer({ min: 1, max: 255 }) },
  { weight: 1, arbitrary: fc.constantFrom(50, 254, 255) },
);
export const sites: fc.Arbitrary<Site> = fc.record({
  layout: fc.constantFrom('single', 'loose', 'group', 'weighted group'),
  nopreempt: fc.constantFrom(false, false, false, true),
  checks: fc.array(check, { maxLength: 3 }),
  priorities: fc.array(priority, { minLength: 2, maxLength: 3 }),
});

const block = (head: string, ...lines: readonly string[]): string =>
  `${head} {\n${lines.join('\n')}\n}\n`;

/** The checks are named c0, c1 and c2. Scripts and track files read the file of that name in `directory`. */
export function siteText(site: Site, priority: number, directory: string): string {
  const { layout, checks, nopreempt } = site;
  const hasGroup = layout.endsWith('group');
  const weight = (it: SiteCheck, isList: boolean): string =>
    isList === (it.isInline || it.kind === 'interface')
      ? `weight ${it.weight}${it.reverse ? ' reverse' : ''}`
      : '';
  const definitions = checks.map((it, i) => {
    const [head, line] = {
      script: ['vrrp_script', `script "/bin/grep -q 1 ${directory}/c${i}"`],
      file: ['track_file', `file ${directory}/c${i}`],
      process: ['vrrp_track_process', 'process absent'],
      bfd: ['bfd_instance', `neighbor_ip 198.18.0.${i + 9}`],
      interface: [],
    }[it.kind];
    return line === undefined ? '' : block(`${head} c${i}`, line, weight(it, false));
  });
  const lists = (...places: readonly string[]): string[] =>
    kinds.flatMap((kind) => {
      const lines = checks.flatMap((it, i) =>
        it.kind === kind && places.includes(it.on) ? `c${i} ${weight(it, true)}` : [],
      );
      return lines.length > 0 ? block(`track_${kind}`, ...lines) : [];
    });
  const instances = (layout === 'single' ? [0] : [0, 1]).map((n) =>
    block(
      `vrrp_instance VI_${n}`,
      `state BACKUP\ninterface eth${n}\nvirtual_router_id 5${n}\npriority ${priority}`,
      nopreempt ? 'nopreempt' : '',
      block('virtual_ipaddress', `198.18.${n}.1/24`),
      ...lists(`VI_${n}`, 'both', hasGroup ? '' : 'group'),
    ),
  );
  const flag = layout === 'weighted group' ? 'sync_group_tracking_weight' : '';
  const group = block('vrrp_sync_group G', block('group', 'VI_0', 'VI_1'), flag, ...lists('group'));
  const globals = block('global_defs', 'script_user root', 'enable_script_security');
  return [globals, ...definitions, hasGroup ? group : '', ...instances].join('');
}

interface Node {
  readonly words: readonly string[];
  readonly body: Node[];
}

/** 1 or 0 for a check that is up or down, and the number in a track file. */
export type Results = (check: string) => number;

const find = (nodes: readonly Node[] | undefined, keyword: string): Node | undefined =>
  nodes?.find(({ words }) => words[0] === keyword);

export class KeepalivedModel {
  readonly #top: Node[] = [];

  constructor(text: string) {
    const open = [this.#top];
    for (const line of text.replace(/#.*/g, '').split('\n')) {
      const node: Node = { words: line.trim().split(/\s+/), body: [] };
      if (node.words[0] === '}') open.pop();
      else if (node.words[0] !== '') open.at(-1)!.push(node);
      if (line.endsWith('{')) open.push(node.body);
    }
  }

  preempts(instance: string): boolean {
    const last = this.#named(instance)?.findLast(({ words }) => /^(no)?preempt$/.test(words[0]!));
    return last?.words[0] !== 'nopreempt' || this.#base(instance) === 255;
  }

  /** The advertised priority; 0 in FAULT. */
  priority(instance: string, results: Results): number {
    const group = this.#top.find(({ body }) => find(find(body, 'group')?.body, instance))?.body;
    const members = find(group, 'group')?.body.map(({ words }) => words[0]!) ?? [instance];
    if (members.some((it) => this.#sum(it, group, results) === -Infinity)) return 0;
    if (this.#base(instance) === 255) return 255;
    return Math.min(254, Math.max(1, this.#base(instance) + this.#sum(instance, group, results)));
  }

  #sum(instance: string, group: Node[] | undefined, results: Results): number {
    const isStrict =
      this.#base(instance) === 255 || (!!group && !find(group, 'sync_group_tracking_weight'));
    const effects = kinds.flatMap((kind) =>
      [this.#named(instance), group].flatMap((body) =>
        (body ?? [])
          .flatMap((list) => (list.words[0] === `track_${kind}` ? list.body : []))
          .map((it) => this.#effect(kind, it, isStrict && body !== group, results(it.words[0]!))),
      ),
    );
    return effects.reduce((a, b) => a + b, 0);
  }

  #effect(kind: string, { words }: Node, forbidsWeights: boolean, result: number): number {
    const isFile = kind === 'file';
    const option = words[1] ? words.slice(1) : find(this.#named(words[0]!), 'weight')?.words;
    const [weight, sign] = [Number(option?.[1] ?? isFile), option?.[2] === 'reverse' ? -1 : 1];
    const isUp = isFile ? result === 0 : result === 1;
    if (weight === 0 || (forbidsWeights && isFile && weight === 1)) {
      return isUp === sign > 0 ? 0 : -Infinity;
    }
    if (forbidsWeights && /script|file|bfd/.test(kind)) return 0;
    return sign * weight * (isFile ? result : Number(isUp === weight > 0));
  }

  #base(instance: string): number {
    return Number(find(this.#named(instance)?.toReversed(), 'priority')?.words[1]);
  }

  #named(name: string): Node[] | undefined {
    return this.#top.find(({ words }) => words[1] === name)?.body;
  }
}
