// Checks option names and lists of node ids, for callers without TypeScript. A misspelt option must not be
// ignored silently.

import { inspect } from 'node:util'
import leven from 'leven'
import { badOption } from './errors.ts'

/** Returns the names of all properties of `T`. The compiler checks that the list is complete. */
export function namesOf<T>(names: { readonly [Name in keyof T]-?: true }): readonly string[] {
  return Object.keys(names)
}

/**
 * Throws `BadOption` if one of the checks below has returned a `problem`. The message is `subject`, then
 * `problem`.
 */
export function failOnProblem(subject: string, problem: string | null): void {
  if (problem !== null) badOption(`${subject}${problem}`)
}

/**
 * Returns an error message about the first unknown name, or `null` if all are known. The message suggests a
 * similar name, or lists all names.
 *
 * @param kind goes before the name in the message: `'option '`, `'limits.'`
 */
export function unknownName(given: readonly string[], known: readonly string[], kind: string): string | null {
  const unknown = given.find((name) => !known.includes(name))
  if (unknown === undefined) return null
  const near = nearest(unknown, known)
  const instead = near === undefined ? `. Valid names: ${known.join(', ')}` : `. Did you mean ${near}?`
  return `there is no ${kind}${unknown}${instead}`
}

/** Returns the most similar name, if at most a third of its letters differ. */
function nearest(name: string, known: readonly string[]): string | undefined {
  const edits = (each: string): number => leven(name.toLowerCase(), each.toLowerCase())
  const [first] = known.toSorted((a, b) => edits(a) - edits(b))
  return first !== undefined && edits(first) * 3 <= first.length ? first : undefined
}

/** Throws `BadOption` if `given` is none of the `choices`. `name` is the subject of the message. */
export function checkChoice<T>(name: string, given: T, choices: readonly T[]): void {
  if (!choices.includes(given)) {
    badOption(
      `${name} must be ${choices.map((choice) => inspect(choice)).join(' or ')} (got ${inspect(given)})`,
    )
  }
}

/**
 * Returns `null` if `nodeids` is a list of node ids. Otherwise it returns the problem as the end of a
 * sentence, such as `has the invalid node id 0: …`.
 */
export function nodeidsProblem(nodeids: readonly number[]): string | null {
  if (!Array.isArray(nodeids)) return `is ${inspect(nodeids)}: give a list of node ids, such as [1, 2, 3]`
  // `find` is ambiguous: it returns `undefined` if all ids are valid, and also if the invalid id is
  // `undefined`.
  const wrong = nodeids.findIndex((nodeid) => !isNodeid(nodeid))
  return wrong === -1
    ? null
    : `has the invalid node id ${inspect(nodeids[wrong])}: a node id is a whole number from 1 to 4294967295`
}

/** Like `nodeidsProblem`, for a list that must name at least one node, and each node once. */
export function nodeListProblem(nodeids: readonly number[]): string | null {
  const problem = nodeidsProblem(nodeids)
  if (problem !== null) return problem
  if (nodeids.length === 0) return 'is empty: list the ids of the nodes'
  const twice = nodeids.find((nodeid, place) => nodeids.indexOf(nodeid) !== place)
  return twice === undefined ? null : `contains node ${twice} twice: list it once`
}

function isNodeid(nodeid: unknown): boolean {
  return Number.isInteger(nodeid) && (nodeid as number) >= 1 && (nodeid as number) <= 0xffffffff
}
