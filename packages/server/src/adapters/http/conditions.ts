// Conditions of requests (RFC 9110). The entity tag of a thing is its revision.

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
 * Reads `If-Match: "7"`, `If-Match: *` or `If-None-Match: *`.
 *
 * @throws {RequestError} `bad-request`
 */
export function conditionOf({
  'if-match': match,
  'if-none-match': noneMatch,
}: IncomingHttpHeaders): Condition {
  if (match !== undefined && noneMatch !== undefined) fail('Use either If-Match or If-None-Match, not both')
  if (match !== undefined) return match === '*' ? 'present' : revisionOf(match)
  if (noneMatch === undefined) return 'any'
  return noneMatch === '*' ? 'absent' : fail(`If-None-Match must be * (got ${noneMatch})`)
}

function revisionOf(tag: string): number {
  // A proxy that compresses responses, such as nginx, makes their tags weak. They still name the same
  // revision.
  const revision = /^(?:W\/)?"(\d+)"$/.exec(tag)?.[1]
  if (Number.isSafeInteger(Number(revision))) return Number(revision)
  return fail(`If-Match must be * or one revision in quotes, such as "7" (got ${tag})`)
}

/** Returns the entity tag of a revision. */
export const tagOf = (revision: number): string => `"${revision}"`

function fail(message: string): never {
  throw new RequestError(400, 'bad-request', message)
}
