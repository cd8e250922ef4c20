/** A value that is made again only when one of its inputs is another object. */
export class Memo<Value> {
  #last: { readonly inputs: readonly unknown[]; readonly value: Value } | null = null;

  get(inputs: readonly unknown[], make: () => Value): Value {
    const last = this.#last;
    const isSame =
      inputs.length === last?.inputs.length && inputs.every((it, at) => it === last.inputs[at]);
    if (isSame) return last.value;
    this.#last = { inputs, value: make() };
    return this.#last.value;
  }
}
