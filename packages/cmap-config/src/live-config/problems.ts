import { isDeepStrictEqual } from 'node:util'
import { recognizeCopies } from '@quorate/util'
import leven, { closestMatch } from 'leven'

/**
 * A key whose value is not used, or a section that the schema rejects as a whole. It omits the value, which
 * may be a secret.
 */
export interface ConfigProblem {
  /** Full name of the key in the map; `''` stands for the whole map. */
  readonly key: string

  /** Reason why the value is not used, such as the schema's error. */
  readonly reason: string
}

/** Describes problems in one line, for a log. */
export function describeProblems(problems: readonly ConfigProblem[]): string {
  return problems.map(({ key, reason }) => (key === '' ? reason : `${key}: ${reason}`)).join('; ')
}

/** Shorter strings are not treated as secrets, because they would match parts of ordinary words. */
const secretLengthMin = 4

/** Removes the strings in `input` from a message, because some schemas quote their input. */
export function hideValues(message: string, input: unknown): string {
  if (typeof input === 'object' && input !== null) return Object.values(input).reduce(hideValues, message)

  const text = typeof input === 'string' ? input.trim() : ''
  if (text.length < secretLengthMin) return message

  // The message may quote the string as JSON. The slice removes the surrounding quotes.
  const escapedText = JSON.stringify(text).slice(1, -1)
  return message.replaceAll(text, '…').replaceAll(escapedText, '…')
}

/** Returns the end of the reason for a rejected value whose final newline nobody would see otherwise. */
export function describeFinalNewline(value: unknown): string {
  const hasFinalNewline = typeof value === 'string' && value.endsWith('\n')
  return hasFinalNewline ? '. The value ends with a newline, which "echo" adds and "printf %s" does not' : ''
}

/** Schedules a call of `report` with the problems in `now` that are not in `before`, if there are any. */
export function reportNew(
  before: readonly ConfigProblem[],
  now: readonly ConfigProblem[],
  report: (problems: readonly ConfigProblem[]) => void,
): void {
  const added = now.filter((problem) => !before.some((other) => isDeepStrictEqual(other, problem)))
  if (added.length > 0) queueMicrotask(() => report(added))
}

/** Thrown by `liveConfig` if the schema rejects the whole configuration, or a key without a valid default. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError'
  readonly problems: readonly ConfigProblem[]

  constructor(prefix: string, problems: readonly ConfigProblem[]) {
    const subject = prefix === '' ? 'The configuration' : `The configuration below "${prefix}"`
    super(`${subject} is not valid. Correct it: ${describeProblems(problems)}`)
    this.problems = problems
  }
}

recognizeCopies(ConfigError, 'ConfigError')

/** A name counts as misspelt if at most one in this many letters is wrong. */
const lettersPerTypo = 3

/** Returns the known name that an unknown one resembles, if any. */
export function suggestName(name: string, knownNames: readonly string[]): string | undefined {
  const closest = closestMatch(name, knownNames)
  if (closest === undefined) return undefined

  const typos = leven(name, closest)
  return typos * lettersPerTypo <= closest.length ? closest : undefined
}
