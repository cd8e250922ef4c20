import { isMapping } from './field.ts';

/** Keys match in any letter case. */
export function valueAt(document: unknown, key: string): unknown {
  return key.split('.').reduce((value, name) => {
    const entries = isMapping(value) ? Object.entries(value) : [];
    return entries.find(([it]) => it.toLowerCase() === name.toLowerCase())?.[1];
  }, document);
}

/** A copy of the document with another value at a key. null removes the key. */
export function withValue(document: unknown, key: string, value: unknown): unknown {
  if (document != null && !isMapping(document)) return document;
  const [name = '', ...rest] = key.split('.');
  const inner =
    rest.length === 0 ? value : withValue(valueAt(document, name), rest.join('.'), value);
  const others = Object.entries(document ?? {}).filter(
    ([it]) => it.toLowerCase() !== name.toLowerCase(),
  );
  return Object.fromEntries(inner == null ? others : [...others, [name, inner]]);
}
