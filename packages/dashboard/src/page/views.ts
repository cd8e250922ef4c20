import { byId } from './common/dom.ts';

const NAMES = ['overview', 'flows', 'raft'] as const;

type ViewName = (typeof NAMES)[number];

/** Shows the view that the URL's fragment names, so that bookmarks and the back button work. */
export class Views {
  #current: ViewName = 'overview';

  constructor(signal: AbortSignal) {
    // Unlike `hashchange`, it also fires between two entries whose searches differ.
    addEventListener('popstate', () => this.#follow(), { signal });
    this.#follow();
  }

  isShown(name: ViewName): boolean {
    return name === this.#current && !document.hidden;
  }

  open(name: ViewName): void {
    if (name === this.#current) return;
    history.pushState(null, '', `#${name}`);
    this.#follow();
  }

  /** Opens the view, and moves the focus there. */
  enter(name: ViewName): void {
    this.open(name);
    byId(`${name}-view`, HTMLElement).focus({ preventScroll: true });
  }

  #follow(): void {
    const wanted = location.hash.slice(1) || 'overview';
    this.#current = NAMES.find((it) => it === wanted) ?? this.#current;
    for (const name of NAMES) {
      const isCurrent = name === this.#current;
      byId(`${name}-view`, HTMLElement).hidden = !isCurrent;
      byId(`${name}-link`, HTMLElement).setAttribute('aria-current', isCurrent ? 'page' : 'false');
    }
    scrollTo(0, 0);
  }
}
