// Conditional requests (RFC 9110). A resource's entity tag is its revision in quotes.

import type { IncomingHttpHeaders } from 'node:http'
import type { Condition } from '@quorate/client'
import { z } from 'zod'
import { RequestError } from '../../errors.ts'

/** A condition in the input of an operation. */
export const condition: z.ZodType<Condition, Condition> = z
  .union([z.enum(['any', 'present', 'absent']), z.int().min(0)])
  .meta({
    title: 'Condition',
    description:
      'Condition for a change. `present` and `absent` say whether the thing must exist. A number is the ' +
      'revision that it must have. If the condition is not met, the service rejects the change',
  })

/**
 * Parses `If-Match: "7"`, `If-Match: *` or `If-None-Match: *`.
 *
 * @throws {RequestError} `bad-request`
 */
export function conditionOf({
  'if-match': match,
  'if-none-match': noneMatch,
}: IncomingHttpHeaders): Condition {
  if (match !== undefined && noneMatch !== undefined) {
    throw badRequest('Use either If-Match or If-None-Match, not both')
  }

  if (match === '*') return 'present'
  if (match !== undefined) return parseRevision(match)

  if (noneMatch === '*') return 'absent'
  if (noneMatch !== undefined) throw badRequest(`If-None-Match must be * (got ${noneMatch})`)

  return 'any'
}

function parseRevision(tag: string): number {
  // Accept weak tags (`W/"7"`), because proxies such as nginx weaken the tag when they compress a response.
  const digits = /^(?:W\/)?"(\d+)"$/.exec(tag)?.[1]
  const revision = Number(digits)

  if (!Number.isSafeInteger(revision)) {
    throw badRequest(`If-Match must be * or one revision in quotes, such as "7" (got ${tag})`)
  }
  return revision
}

/** Returns the entity tag of a revision. */
export const tagOf = (revision: number): string => `"${revision}"`

const badRequest = (message: string): RequestError => new RequestError(400, 'bad-request', message)
