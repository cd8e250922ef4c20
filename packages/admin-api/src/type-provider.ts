import type { TypeBoxTypeProvider } from '@fastify/type-provider-typebox';
import type {
  FastifyBaseLogger,
  FastifyInstance,
  RawReplyDefaultExpression,
  RawRequestDefaultExpression,
  RawServerDefault,
} from 'fastify';

/** Requests are typed by their schemas. Responses are readonly views or streams, which `Static` cannot express: `schemaOf` checks them. */
export interface TypeProvider extends TypeBoxTypeProvider {
  // biome-ignore lint/suspicious/noExplicitAny: `unknown` may not override the inherited type
  serializer: any;
}

/** The fastify instance that routes are added to. */
export type App = FastifyInstance<
  RawServerDefault,
  RawRequestDefaultExpression,
  RawReplyDefaultExpression,
  FastifyBaseLogger,
  TypeProvider
>;

declare module 'fastify' {
  interface FastifyContextConfig {
    /** The lowest role that may call the route; `open` needs no token. Default: `reader`. */
    readonly role?: 'open' | 'reader' | 'operator' | 'admin';
    /** Cheap, and must answer under load: exempt from the rate limit and from the queue of requests. */
    readonly urgent?: 'always' | 'on-socket';
    /** Media types of a good answer, for the OpenAPI document. */
    readonly produces?: readonly string[];
  }
}
