/**
 * Shows a model by changing the elements that are there, so that the focus, a selection, scroll positions and open details stay.
 * An element with a `data-id` is reused only for the same one.
 */
export class Place<T> {
  readonly #holder: Element;
  readonly #render: (model: T) => readonly Element[];

  constructor(holder: Element, render: (model: T) => readonly Element[]) {
    this.#holder = holder;
    this.#render = render;
  }

  show(model: T): void {
    const focused = this.#holder.querySelector<HTMLElement>(':focus');
    updateChildren(this.#holder, this.#render(model));
    // An element that has moved has lost the focus.
    if (focused !== document.activeElement) focused?.focus({ preventScroll: true });
  }
}

function updateChildren(parent: Node, rendered: readonly Node[]): void {
  const unused = new Set<Node>(parent.childNodes);
  const unchanged = match(rendered, unused, markupOf);
  const changed = match(
    rendered.filter((it) => !unchanged.has(it)),
    unused,
    identityOf,
  );
  for (const node of unused) parent.removeChild(node);
  for (const [fresh, shown] of changed) update(shown, fresh);
  for (const [at, fresh] of rendered.entries()) {
    const child = unchanged.get(fresh) ?? changed.get(fresh) ?? fresh;
    const present = parent.childNodes.item(at);
    if (present !== child) parent.insertBefore(child, present);
  }
}

/** For each rendered node, takes the first unused node that has the same key. */
function match(
  rendered: readonly Node[],
  unused: Set<Node>,
  keyOf: (node: Node) => string,
): Map<Node, Node> {
  const byKey = new Map<string, Node[]>();
  for (const node of unused) {
    const key = keyOf(node);
    byKey.set(key, [...(byKey.get(key) ?? []), node]);
  }
  const pairs = new Map<Node, Node>();
  for (const fresh of rendered) {
    const shown = byKey.get(keyOf(fresh))?.shift();
    if (shown === undefined) continue;
    unused.delete(shown);
    pairs.set(fresh, shown);
  }
  return pairs;
}

function update(shown: Node, fresh: Node): void {
  if (!(shown instanceof Element && fresh instanceof Element)) {
    shown.nodeValue = fresh.nodeValue;
    return;
  }
  const names = new Set([...shown.getAttributeNames(), ...fresh.getAttributeNames()]);
  // Once details are shown, only the operator opens and closes them.
  names.delete('open');
  for (const name of names) {
    const value = fresh.getAttribute(name);
    if (value === null) shown.removeAttribute(name);
    else shown.setAttribute(name, value);
  }
  updateChildren(shown, [...fresh.childNodes]);
}

function markupOf(node: Node): string {
  return node instanceof Element ? node.outerHTML : `#text ${node.nodeValue}`;
}

function identityOf(node: Node): string {
  return `${node.nodeName} ${node instanceof Element ? node.getAttribute('data-id') : ''}`;
}
