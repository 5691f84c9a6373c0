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

/** Shorter strings are no secrets, and would match parts of ordinary words. */
const secretLengthMin = 4

/** Removes the strings in `input` from a message, because some schemas quote their input. */
export function hideValues(message: string, input: unknown): string {
  if (typeof input === 'object' && input !== null) return Object.values(input).reduce(hideValues, message)
  const text = typeof input === 'string' ? input.trim() : ''
  if (text.length < secretLengthMin) return message
  return message.replaceAll(text, '…').replaceAll(JSON.stringify(text).slice(1, -1), '…')
}

/** Calls `report` with the problems in `now` that are not in `before`, if there are any. */
export function reportNew(
  before: readonly ConfigProblem[],
  now: readonly ConfigProblem[],
  report: (problems: readonly ConfigProblem[]) => void,
): void {
  const fresh = now.filter((problem) => !before.some((other) => isDeepStrictEqual(other, problem)))
  if (fresh.length > 0) queueMicrotask(() => report(fresh))
}

/** Error of `liveConfig`: the schema rejects the whole configuration, or a key that has no valid default. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError'
  readonly problems: readonly ConfigProblem[]

  constructor(prefix: string, problems: readonly ConfigProblem[]) {
    const where = prefix === '' ? 'The configuration' : `The configuration below "${prefix}"`
    super(`${where} is not valid. Correct it: ${describeProblems(problems)}`)
    this.problems = problems
  }
}

recognizeCopies(ConfigError, 'ConfigError')

/**
 * Returns the known name that an unknown one resembles, if any. At most a third of its letters may differ.
 */
export function suggestName(name: string, known: readonly string[]): string | undefined {
  const near = closestMatch(name, known)
  return near !== undefined && leven(name, near) * 3 <= near.length ? near : undefined
}
