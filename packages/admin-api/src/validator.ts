import AjvCompiler from '@fastify/ajv-compiler';
import type { FastifySchema, FastifySchemaCompiler } from 'fastify';

type Compiler = FastifySchemaCompiler<FastifySchema>;
type Validator = ReturnType<Compiler>;

const options = {
  // An unknown field is an error, and must not be dropped.
  removeAdditional: false,
  // Compiling the meta-schema would block the event loop for longer than all routes do. A test checks the schemas against it.
  validateSchema: false,
} as const;

/** Validates requests. A schema is compiled at its first request, because most routes never get one. */
export function newValidator(): Compiler {
  const compilerOf = AjvCompiler();
  // A query is text, of which numbers are made. In a body, `null` is not 0 and `true` is not 1.
  const ofText = compilerOf({}, { customOptions: options });
  const ofValues = compilerOf({}, { customOptions: { ...options, coerceTypes: false } });
  return (route) => {
    let compiled: Validator | undefined;
    const validate: Validator = (data) => {
      compiled ??= (route.httpPart === 'body' ? ofValues : ofText)(route);
      const isValid = compiled(data);
      validate.errors = compiled.errors ?? null;
      return isValid;
    };
    return validate;
  };
}
