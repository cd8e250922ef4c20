import type { ViewOf } from '@raftwall/replicator/schemas';
import type { TSchema } from '@sinclair/typebox';

type Describes<S extends TSchema, View> = [ViewOf<S>] extends [View]
  ? [View] extends [ViewOf<S>]
    ? unknown
    : never
  : never;

/**
 * Takes only a schema that describes `View` exactly: a field without schema would be left out of the answer.
 * @example const schema = schemaOf<Point>()(Type.Object({ x: Type.Number(), y: Type.Number() }));
 */
export function schemaOf<View>(): <S extends TSchema>(schema: S & Describes<S, View>) => S {
  return (schema) => schema;
}
