// The headers by which a client makes it safe to send a command again (R10.8 of docs/protocol.md).
// https://datatracker.ietf.org/doc/draft-ietf-httpapi-idempotency-key-header/

import type { IncomingHttpHeaders } from 'node:http'
import { z } from 'zod'
import type { CallRequest } from '../../dispatch/dispatcher.ts'
import { RequestError } from '../../errors.ts'

/** The `headers` in the schema of a route that uses `RouteHost.run`. */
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
    .regex(/^\d{1,15}$/, 'must be a cluster time in whole milliseconds: see GET /queries/admin/time')
    .optional()
    .describe(
      'Cluster time (see GET /queries/admin/time) after which the group rejects the command, at most a day ahead. The group then remembers the Idempotency-Key until 10 s after it',
    ),
})

/** Returns `undefined` if the request has no key. @throws {RequestError} `bad-request` */
export function readIdempotency(headers: IncomingHttpHeaders): CallRequest['idempotency'] {
  if (headers['idempotency-key'] === undefined && headers['quorate-deadline'] === undefined) return undefined
  const parsed = idempotencyHeaders.safeParse(headers)
  if (!parsed.success) fail(parsed.error.issues.map(({ path, message }) => `${path} ${message}`).join('; '))
  const { 'idempotency-key': key, 'quorate-deadline': deadline } = parsed.data
  if (key === undefined) fail('quorate-deadline needs the header idempotency-key')
  return { key, notAfterMs: deadline === undefined ? undefined : Number(deadline) }
}

function fail(message: string): never {
  throw new RequestError(400, 'bad-request', message)
}
