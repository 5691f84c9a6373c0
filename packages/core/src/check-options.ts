// Validates option names and lists of node ids at run time, so that a caller without TypeScript gets an error
// for a misspelt option instead of having it silently ignored.
//
// Most checks return a *problem*: the end of an error message, or `null` if the value is valid. The caller
// knows where the value came from, and supplies the start of the message through `failOnProblem`.

import { inspect } from 'node:util'
import leven from 'leven'
import { badOption } from './errors.ts'

const nodeidMax = 0xffff_ffff

/** A name is suggested only if at most one in this many of its letters was mistyped. */
const lettersPerTypo = 3

/** Returns the names of all properties of `T`. The compiler checks that the list is complete. */
export function namesOf<T>(names: { readonly [Name in keyof T]-?: true }): readonly string[] {
  return Object.keys(names)
}

/** Throws `BadOption` unless `problem` is `null`. The message is `subject` followed by `problem`. */
export function failOnProblem(subject: string, problem: string | null): void {
  if (problem !== null) badOption(`${subject}${problem}`)
}

/**
 * Returns a problem for the first of `names` that is not valid. It suggests a similar name if there is one,
 * and otherwise lists all valid names.
 *
 * @param prefix precedes the name in the message, such as `'option '` or `'limits.'`
 */
export function unknownName(
  names: readonly string[],
  validNames: readonly string[],
  prefix: string,
): string | null {
  const unknown = names.find((name) => !validNames.includes(name))
  if (unknown === undefined) return null

  const suggestion = findSimilarName(unknown, validNames)
  const hint =
    suggestion === undefined ? `Valid names: ${validNames.join(', ')}` : `Did you mean ${suggestion}?`
  return `there is no ${prefix}${unknown}. ${hint}`
}

/** Returns the valid name that `name` is probably a misspelling of, if there is one. */
export function findSimilarName(name: string, validNames: readonly string[]): string | undefined {
  const distanceTo = (candidate: string): number => leven(name.toLowerCase(), candidate.toLowerCase())
  const [closest] = validNames.toSorted((a, b) => distanceTo(a) - distanceTo(b))
  if (closest === undefined) return undefined

  const isSimilar = distanceTo(closest) * lettersPerTypo <= closest.length
  return isSimilar ? closest : undefined
}

/** Throws `BadOption` unless the value of the option `name` is one of `choices`. */
export function checkChoice<T>(name: string, value: T, choices: readonly T[]): void {
  if (choices.includes(value)) return

  const expected = choices.map((choice) => inspect(choice)).join(' or ')
  badOption(`${name} must be ${expected} (got ${inspect(value)})`)
}

/** Returns a problem, such as `has the invalid node id 0: …`, unless `nodeids` is a list of node ids. */
export function nodeidsProblem(nodeids: readonly number[]): string | null {
  if (!Array.isArray(nodeids)) return `is ${inspect(nodeids)}: give a list of node ids, such as [1, 2, 3]`

  // We cannot use `find`, because the invalid id may itself be `undefined`.
  const invalidIndex = nodeids.findIndex((nodeid) => !isNodeid(nodeid))
  if (invalidIndex === -1) return null

  const invalid = inspect(nodeids[invalidIndex])
  return `has the invalid node id ${invalid}: a node id is a whole number from 1 to ${nodeidMax}`
}

/** Like `nodeidsProblem`, but also rejects an empty list and duplicates. */
export function nodeListProblem(nodeids: readonly number[]): string | null {
  const problem = nodeidsProblem(nodeids)
  if (problem !== null) return problem
  if (nodeids.length === 0) return 'is empty: list the ids of the nodes'

  const duplicate = nodeids.find((nodeid, index) => nodeids.indexOf(nodeid) !== index)
  return duplicate === undefined ? null : `contains node ${duplicate} twice: list it once`
}

function isNodeid(value: number): boolean {
  return Number.isInteger(value) && value >= 1 && value <= nodeidMax
}
