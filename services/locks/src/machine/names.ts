// Validates the names of locks, sessions and requests. This module is also exported as
// `@quorate/locks/internal/names`, for code that must not load the server.

import { z } from 'zod'

export const nameLengthMax = 512

const loneSurrogate = /\p{Cs}/u

/** Returns the rule that a name breaks; `null` if it is valid. */
export function findNameProblem(name: string, lengthMax: number): string | null {
  // A NUL separates the parts of keys in the state.
  if (typeof name !== 'string' || name === '' || name.length > lengthMax || name.includes('\0')) {
    return `must be 1 to ${lengthMax} characters without a NUL`
  }

  // JSON can encode a lone surrogate but UTF-8 cannot, so such a name could never be used from a shell.
  if (loneSurrogate.test(name)) return 'must not contain half of a surrogate pair'

  // Responses contain JSON objects with names as keys, and many parsers lose the key `__proto__`.
  if (name === '__proto__') return 'must not be __proto__'

  return null
}

/** Returns the schema of a name with at most this many characters. */
export const nameSchema = (lengthMax: number): z.ZodString =>
  z
    .string()
    .superRefine((value, context) => {
      const problem = findNameProblem(value, lengthMax)
      if (problem !== null) context.addIssue(problem)
    })
    .meta({ minLength: 1, maxLength: lengthMax })

/** The name of a lock or an election, wherever it occurs. */
export const lockName: z.ZodString = nameSchema(nameLengthMax)
