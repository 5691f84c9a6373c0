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

/** A Fastify application that infers request and response types from zod schemas. */
export type Routes = FastifyInstance<
  RawServerDefault,
  RawRequestDefaultExpression,
  RawReplyDefaultExpression,
  FastifyBaseLogger,
  ZodTypeProvider
>

/** Query string of a read that may be served from this node's own state: see `ServiceNode.readMaybeStale`. */
export const stale = strict({
  stale: z
    .stringbool()
    .default(false)
    .describe('true: this node responds from its own state, which may be out of date'),
})

/** Query string of a long poll: see `holdPoll`. */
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

/** The schema of all error responses. Spread it into each route's `response`. */
export const failures = { default: failure } as const

/**
 * The `tags` for a route that every node has. They move it from the service's OpenAPI document to the admin
 * document.
 */
export const builtIn: readonly string[] = [adminNamespace]
