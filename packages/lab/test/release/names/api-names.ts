interface Schema {
  readonly $ref?: string;
  readonly properties?: Record<string, Schema>;
  readonly patternProperties?: Record<string, Schema>;
  readonly additionalProperties?: Schema | boolean;
  readonly items?: Schema;
  readonly anyOf?: Schema[];
  readonly oneOf?: Schema[];
  readonly allOf?: Schema[];
  readonly enum?: unknown[];
  readonly const?: unknown;
}

interface Body {
  readonly content: Record<string, { readonly schema: Schema }>;
}

interface Operation {
  readonly parameters?: { readonly name: string; readonly schema: Schema }[];
  readonly requestBody?: Body;
  readonly responses: Record<string, Body>;
}

interface OpenApi {
  readonly paths: Record<string, Record<string, Operation>>;
  readonly components: { readonly schemas: Record<string, Schema> };
}

/** Routes, parameters, and the fields of requests and responses, with the values of enumerations. */
export function apiNames({ paths, components }: OpenApi): string[] {
  function* fields(schema: Schema, path: string): Generator<string> {
    if (schema.$ref) yield* fields(components.schemas[schema.$ref.split('/').at(-1)!]!, path);
    for (const [name, field] of Object.entries(schema.properties ?? {})) {
      yield `${path}.${name}`;
      yield* fields(field, `${path}.${name}`);
    }
    const values = [schema.additionalProperties, ...Object.values(schema.patternProperties ?? {})];
    for (const value of values) if (typeof value === 'object') yield* fields(value, `${path}.*`);
    if (schema.items) yield* fields(schema.items, `${path}[]`);
    for (const part of [schema.anyOf, schema.oneOf, schema.allOf].flat()) {
      if (part) yield* fields(part, path);
    }
    for (const value of schema.enum ?? [schema.const]) {
      if (typeof value === 'string') yield `${path}=${value}`;
    }
  }

  function* bodyFields(body: Body | undefined, prefix: string): Generator<string> {
    for (const [type, { schema }] of Object.entries(body?.content ?? {})) {
      yield `${prefix} ${type}`;
      yield* fields(schema, `${prefix} `);
    }
  }

  function* operationNames(route: string, operation: Operation): Generator<string> {
    yield `route ${route}`;
    for (const { name, schema } of operation.parameters ?? []) {
      yield `parameter ${route} ${name}`;
      yield* fields(schema, `parameter ${route} ${name}`);
    }
    yield* bodyFields(operation.requestBody, `request ${route}`);
    for (const [status, body] of Object.entries(operation.responses)) {
      // All routes share the format of errors.
      yield* bodyFields(body, status === 'default' ? 'problem' : `response ${route} ${status}`);
    }
  }

  return Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).flatMap(([method, operation]) => [
      ...operationNames(`${method.toUpperCase()} ${path}`, operation),
    ]),
  );
}
