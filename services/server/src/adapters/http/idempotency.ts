// Parses the headers that make it safe to retry a command (R10.8 and R10.12 in docs/protocol). A client
// identifies the command either by an idempotency key, or by a client id together with a sequence number and
// a deadline.
//
// https://datatracker.ietf.org/doc/draft-ietf-httpapi-idempotency-key-header/

import type { IncomingHttpHeaders } from 'node:http'
import type { CallOptions } from '@quorate/client/internal'
import { z } from 'zod'
import type { CallRequest } from '../../dispatch/request.ts'
import { RequestError } from '../../errors.ts'

const clientLengthMax = 64

/** An idempotency key or a client id. */
export const idempotencyName = z
  .string()
  .regex(/^[!-~]{1,255}$/, 'must have 1 to 255 ASCII characters without spaces, such as a UUID')

/** The `headers` in the schema of a route that uses `RouteHost.run`. */
export const idempotencyHeaders = z.looseObject({
  'idempotency-key': idempotencyName
    .optional()
    .describe(
      'Names this command among those of the client. While the group remembers the key, by default for an hour, a repeated request gets the first outcome at any node',
    ),
  'quorate-client': idempotencyName
    .optional()
    .describe(
      'Replaces Idempotency-Key for a client with many commands: a random id of at most 64 characters, for one command at a time. It needs Quorate-Sequence and Quorate-Deadline',
    ),
  'quorate-sequence': z
    .string()
    .regex(/^[1-9]\d{0,14}$/, 'must be a whole number of at least 1')
    .optional()
    .describe(
      'Number of this command among those of Quorate-Client. The group remembers only the outcome of the highest, and rejects lower ones',
    ),
  'quorate-deadline': z
    .string()
    .regex(/^\d{1,15}$/, 'must be a cluster time in whole milliseconds: see GET /queries/admin/time')
    .optional()
    .describe(
      'Cluster time (see GET /queries/admin/time) after which the group rejects the command, at most a day ahead. The group then remembers the outcome until 10 s after it',
    ),
})

const headerNames = Object.keys(idempotencyHeaders.shape)

/**
 * Returns `undefined` if the request has none of the idempotency headers.
 *
 * @throws {RequestError} `bad-request` if they are invalid
 */
export function readIdempotency(headers: IncomingHttpHeaders): CallRequest['idempotency'] {
  if (headerNames.every((name) => headers[name] === undefined)) return undefined

  const { data, error } = idempotencyHeaders.safeParse(headers)
  if (error !== undefined) {
    const problems = error.issues.map(({ path, message }) => `${path} ${message}`)
    throw badRequest(problems.join('; '))
  }

  return toIdempotency({
    key: data['idempotency-key'],
    client: data['quorate-client'],
    sequence: toNumber(data['quorate-sequence']),
    deadline: toNumber(data['quorate-deadline']),
  })
}

/**
 * Converts either way of identifying a command to the form that the dispatcher uses.
 *
 * @throws {RequestError} `bad-request` if the options are incomplete or conflict
 */
export function toIdempotency({ key, client, sequence, deadline }: CallOptions): CallRequest['idempotency'] {
  if (client === undefined && sequence === undefined) {
    if (key !== undefined) return { key, sequence, notAfterMs: deadline }
    if (deadline !== undefined) throw badRequest('A deadline needs an idempotency key, or a client id')
    return undefined
  }

  if (client === undefined || sequence === undefined || deadline === undefined || key !== undefined) {
    throw badRequest(
      'Send a client id, a sequence number and a deadline together, and without an idempotency key',
    )
  }
  if (client.length > clientLengthMax) {
    throw badRequest(`A client id must have at most ${clientLengthMax} characters (got ${client.length})`)
  }

  // The leading space keeps client ids apart from idempotency keys, which cannot contain one.
  return { key: ` ${client}`, sequence, notAfterMs: deadline }
}

const toNumber = (digits: string | undefined): number | undefined =>
  digits === undefined ? undefined : Number(digits)

const badRequest = (message: string): RequestError => new RequestError(400, 'bad-request', message)
