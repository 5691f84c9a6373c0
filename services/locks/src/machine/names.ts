// The rules for names. `@quorate/locks/internal/names` exports them to code that must not load the server.

import { z } from 'zod'

export const nameLengthMax = 512

const halfOfPair = /\p{Cs}/u

/** Returns the rule that a name breaks; `null` if it is valid. */
export function findNameProblem(name: string, lengthMax: number): string | null {
  // A NUL separates the parts of keys in the state.
  if (typeof name !== 'string' || name === '' || name.length > lengthMax || name.includes('\0')) {
    return `must be 1 to ${lengthMax} characters without a NUL`
  }
  // JSON can express half of a surrogate pair, but UTF-8 cannot. So no shell could ask for such a name.
  if (halfOfPair.test(name)) return 'must not contain half of a surrogate pair'
  // Responses contain JSON objects with names as keys, and many parsers lose the key `__proto__`.
  return name === '__proto__' ? 'must not be __proto__' : null
}

/** Returns the schema of a name with at most this many characters. */
export const name = (lengthMax: number): z.ZodString =>
  z
    .string()
    .superRefine((given, context) => {
      const problem = findNameProblem(given, lengthMax)
      if (problem !== null) context.addIssue(problem)
    })
    .meta({ minLength: 1, maxLength: lengthMax })

/** The name of a lock or an election, wherever it occurs. */
export const lockName: z.ZodString = name(nameLengthMax)
