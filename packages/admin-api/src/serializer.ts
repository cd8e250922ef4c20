import fastJson from 'fast-json-stringify';

interface Schema {
  readonly type?: string | readonly string[];
  readonly anyOf?: readonly Schema[];
  readonly [keyword: string]: unknown;
}

type Serializer = (data: unknown) => string;

/** By the text of the schema. Routes share schemas, and every listener has the same routes. */
const compiled = new Map<string, Serializer>();

/**
 * Compiles the serializer of a response, all of it at once. For each `anyOf`, fast-json-stringify would compile a validator during
 * the first response, and block the event loop for up to 150 ms.
 */
export function compileSerializer(route: { readonly schema: unknown }): Serializer {
  const text = JSON.stringify(route.schema);
  const serializer =
    compiled.get(text) ??
    fastJson(JSON.parse(text, (_key, part) => (part?.anyOf ? asTypeList(part) : part)));
  compiled.set(text, serializer);
  return serializer;
}

/** The alternatives must be told apart by their type alone, unless they are constants. */
function asTypeList({ anyOf = [] }: Schema): Schema {
  const types = anyOf.flatMap(({ type = [] }) => type);
  const nested = anyOf.filter((it) => 'properties' in it || 'items' in it);
  if (nested.length > 1) throw new Error('A response schema has a union of two objects or arrays');
  const distinct = [...new Set(types)];
  return { ...nested[0], type: distinct.length === 1 ? distinct[0]! : distinct };
}
