import { inspect, isDeepStrictEqual } from 'node:util'
import type { StandardSchemaV1 } from '@standard-schema/spec'
import leven, { closestMatch } from 'leven'
import type { Rejections } from './schema.ts'
import { Shape } from './shape.ts'

/** A key whose value is not used, or a section that the schema rejects as a whole. */
export interface ConfigProblem {
  /** Full name of the key in the map; `''` stands for the whole map. */
  readonly key: string
  /** Value in the map; `undefined` if there is none. */
  readonly value: unknown
  /** Reason why the value is not used, such as the schema's error. */
  readonly reason: string
}

/** Describes problems in one line, for a log. */
export function describeProblems(problems: readonly ConfigProblem[]): string {
  const lines = problems.map(({ key, value, reason }) => {
    if (key === '') return reason
    return value === undefined ? `${key}: ${reason}` : `${key} is ${inspect(value)}: ${reason}`
  })
  return lines.join('; ')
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

/**
 * Returns a function that finds misspelt keys. Most schemas ignore such a key, so the default of the intended key would
 * apply silently. Unknown keys that resemble no known key are allowed, since they may belong to another application.
 */
export function spellChecker(
  schema: StandardSchemaV1,
  separator = '.',
): (paths: Iterable<string>) => Rejections {
  const known = Shape.of(schema)
  return (paths) => {
    const rejections = new Map<string, string>()
    for (const path of paths) {
      const meant = meantBy(path.split(separator), known)
      if (meant !== undefined)
        rejections.set(path, `there is no such key. Did you mean ${meant.join(separator)}?`)
    }
    return rejections
  }
}

/** Returns the corrected path, or `undefined` if the key is known or resembles no known key. */
function meantBy([name = '', ...deeper]: readonly string[], shape: Shape): string[] | undefined {
  const below = shape.at(name)
  if (below.isKnown) {
    const meant = deeper.length > 0 ? meantBy(deeper, below) : undefined
    return meant && [name, ...meant]
  }
  const near = closestMatch(name, shape.names)
  // At most a third of the letters may differ.
  return near !== undefined && leven(name, near) * 3 <= near.length ? [near, ...deeper] : undefined
}
