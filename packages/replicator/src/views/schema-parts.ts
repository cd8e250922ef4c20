import {
  type SchemaOptions,
  type TNull,
  type TSchema,
  type TUnion,
  type TUnsafe,
  Type,
} from '@sinclair/typebox';

export function Nullable<S extends TSchema>(
  schema: S,
  options?: SchemaOptions,
): TUnion<[S, TNull]> {
  return Type.Union([schema, Type.Null()], options);
}

export function OneOf<const Words extends readonly string[]>(
  words: Words,
  options?: SchemaOptions,
): TUnsafe<Words[number]> {
  const literals: TSchema[] = words.map((word) => Type.Literal(word));
  return Type.Unsafe<Words[number]>(Type.Union(literals, options));
}
