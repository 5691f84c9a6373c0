// The headers by which a client makes it safe to send a command again (R10.8 of docs/protocol.md).
// https://datatracker.ietf.org/doc/draft-ietf-httpapi-idempotency-key-header/

import type { Idempotency } from '@quorate/core'
import { z } from 'zod'
import type { ServiceNode } from '../../service/service-node.ts'
import { keyedRequests, RequestError } from './failures.ts'
import type { CallRequest } from './read-requests.ts'
import { failures, type Routes } from './schemas.ts'

/** The `headers` in the schema of a route that uses `ServiceNode.submitFor`. */
export const idempotencyHeaders = z.looseObject({
  'idempotency-key': z
    .string()
    .regex(/^[!-~]{1,255}$/, 'must have 1 to 255 ASCII characters without spaces, such as a UUID')
    .optional()
    .describe(
      'Names this command among those of the client. While the group remembers the key, by default for an hour, a repeated request gets the first outcome at any node',
    ),
  'quorate-deadline': z
    .string()
    .regex(/^\d{1,15}$/, 'must be a cluster time in whole milliseconds: see GET /time')
    .optional()
    .describe(
      'Cluster time (see GET /time) after which the group rejects the command, at most a day ahead. The group then remembers the Idempotency-Key until 10 s after it',
    ),
})

/** Returns `undefined` if the request has no key. @throws {RequestError} `bad-request` */
export function readIdempotency(request: CallRequest): Idempotency | undefined {
  const parsed = idempotencyHeaders.safeParse(request.headers)
  if (!parsed.success) fail(parsed.error.issues.map(({ path, message }) => `${path} ${message}`).join('; '))
  const { 'idempotency-key': key, 'quorate-deadline': deadline } = parsed.data
  if (key === undefined)
    return deadline === undefined ? undefined : fail('quorate-deadline needs the header idempotency-key')
  keyedRequests.add(request)
  return {
    client: request.identity.name,
    key,
    notAfterMs: deadline === undefined ? undefined : Number(deadline),
  }
}

function fail(message: string): never {
  throw new RequestError(400, 'bad-request', message)
}

export function timeRoute(app: Routes, node: ServiceNode): void {
  const time = z.object({ nowMs: z.int().describe('Milliseconds of cluster time') })
  const readTime = async (): Promise<z.output<typeof time>> => {
    // The estimate of a replica without a majority may be far from the group's time.
    await node.probe()
    return { nowMs: Math.floor(node.replica.status.nowMs) }
  }
  const prepareCall = () => () => readTime().then(JSON.stringify)
  app.get(
    '/time',
    {
      schema: {
        summary: "Returns the cluster time, the group's monotonic clock, for the header Quorate-Deadline",
        response: { 200: time, ...failures },
      },
      config: { role: 'reader', prefixes: 'nameless', users: 'any', prepareCall },
    },
    readTime,
  )
}
