// Schemas that the routes of all services share. The OpenAPI document is generated from them.

import { holdMsMax } from '@quorate/client/internal'
import type {
  FastifyBaseLogger,
  FastifyInstance,
  RawReplyDefaultExpression,
  RawRequestDefaultExpression,
  RawServerDefault,
} from 'fastify'
import type { ZodTypeProvider } from 'fastify-type-provider-zod'
import { z } from 'zod'
import { adminNamespace } from '../../service/define-service.ts'
import { strict } from '../../service/schemas.ts'

/** The fastify application. It derives the types of requests and responses from their zod schemas. */
export type Routes = FastifyInstance<
  RawServerDefault,
  RawRequestDefaultExpression,
  RawReplyDefaultExpression,
  FastifyBaseLogger,
  ZodTypeProvider
>

/** The query of a read that may be served from this node's own state: see `ServiceNode.readMaybeStale`. */
export const stale = strict({
  stale: z
    .stringbool()
    .default(false)
    .describe('true: this node responds from its own state, which may be out of date'),
})

/** The query of a request whose response may be delayed: see `holdPoll`. */
export const hold = strict({
  holdMs: z.coerce
    .number()
    .int()
    .min(0)
    .max(holdMsMax)
    .default(0)
    .describe('How long the response may be delayed while there is no news, in milliseconds'),
})

const failure = z.object({ error: z.looseObject({ code: z.string(), message: z.string() }) })

/** The errors of a route. Each route adds them to its `response`. */
export const failures = { default: failure } as const

/**
 * The `tags` of a route that every node has. They move it from the service's OpenAPI document to that of
 * `admin`.
 */
export const builtIn: readonly string[] = [adminNamespace]
