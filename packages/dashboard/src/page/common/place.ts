/** Shows a model. Children whose markup is unchanged stay, and so do their selection, scroll position and open details. */
export class Place<T> {
  readonly #holder: Element;
  readonly #render: (model: T) => readonly Element[];
  /** Of each child, as it was rendered. */
  readonly #markup = new WeakMap<Element, string>();

  constructor(holder: Element, render: (model: T) => readonly Element[]) {
    this.#holder = holder;
    this.#render = render;
  }

  show(model: T): void {
    const holder = this.#holder;
    const focused = holder.querySelector<HTMLElement>('[data-key]:focus');
    const children = this.#reuse(this.#render(model));
    for (const child of [...holder.children]) if (!children.includes(child)) child.remove();
    for (const [at, child] of children.entries()) {
      const present = holder.children.item(at);
      if (present !== child) holder.insertBefore(child, present);
    }
    if (focused !== null && focused !== document.activeElement)
      this.#focus(focused.dataset['key']!);
  }

  /** Focuses the element with this `data-key`, if there is one. */
  #focus(key: string): void {
    const target = this.#holder.querySelector<HTMLElement>(`[data-key="${CSS.escape(key)}"]`);
    target?.focus({ preventScroll: true });
  }

  #reuse(rendered: readonly Element[]): Element[] {
    const shown = new Map([...this.#holder.children].map((it) => [this.#markup.get(it), it]));
    return rendered.map((fresh) => {
      const markup = fresh.outerHTML;
      const child = shown.get(markup) ?? fresh;
      shown.delete(markup);
      this.#markup.set(child, markup);
      return child;
    });
  }
}
