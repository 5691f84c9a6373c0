// A sweep sends odd values to every field of a list that it takes from the code, such as the OpenAPI
// document. Each value must count exactly, or be refused with a message that names the field. This file has
// the values, and the judge.

import { inspect } from 'node:util'
import { is } from 'uvu/assert'

/**
 * Texts that a URL, a proxy, a shell, JSON, YAML or a JavaScript object could change or take for something
 * else.
 */
export const oddTexts: readonly string[] = [
  ...['a/b', 'a//b', '/a', 'a/', '/', 'a/./b', 'a/../b', '../jobs/a', 'a/runs', 'a/changes', 'a\\b'],
  ...['.', '..', '...', '-', '-a', '*', 'a/-', '~'],
  ...['a b', ' a ', 'a+b', 'a%b', 'a%2Fb', 'a?b=c', 'a&name=b', 'a#b', 'a;b', 'a: b', `'"$a`],
  ...['a\n', 'a\n\n', 'a\r\nb\r', '\t', 'a\0b', '\x1b[31m', '\x7f\x85\u2028'],
  // The last one is half of a surrogate pair, which UTF-8 cannot express.
  ...['\u00e9', 'e\u0301', '\u{1f600}', '\ufeffa', '\ufffd', '\ud83d'],
  ...['__proto__', 'constructor', 'null', 'true', '007', '1e3'],
  '',
]

export const isWellFormed = (text: string): boolean => !/\p{Cs}/u.test(text)

export const oddNumbers: readonly number[] = [Number.NaN, Infinity, -Infinity, 0, -1, 1.5, 2 ** 53]

/** Numbers that a field may accept, but that overflow a timer of Node.js, or any sum. */
export const largeNumbers: readonly number[] = [2 ** 31, Number.MAX_SAFE_INTEGER]

/**
 * The durations that may be 0. For all others, 0 can only be a mistake, such as a timeout that every run
 * exceeds.
 */
const mayBeZero: readonly string[] = [
  // No waiting.
  ...['waitMs', 'holdMs', 'lockDelayMs', 'delay', 'retryAfter', '--retry-after', '--drain-timeout'],
  // No time to clean up.
  ...['graceMs', '--grace'],
  // No further attempts.
  'deadlineMs',
  'outageDeadlineMs',
  // These are times since 1970.
  ...['fromMs', 'untilMs'],
]

/**
 * Returns whether a field must refuse a number. Fields that accept fractions or infinity say so in their
 * sweep.
 */
export function isSenseless(value: number, field: string, isDuration = field.endsWith('Ms')): boolean {
  if (value === 0) return isDuration && !mayBeZero.some((name) => `${field} `.startsWith(`${name} `))
  return !Number.isSafeInteger(value) || value < 0
}

/** Collects the faults of a sweep, so that one run shows all of them. */
export class Faults {
  /** The values that failed, by the place and the kind of the fault. */
  readonly #found = new Map<string, { values: unknown[]; example: string }>()
  #cases = 0

  /**
   * Judges a case. It must be exact, or be refused with a message that names its field.
   *
   * @param refusal message of the refusal, or `null` if the value was accepted
   */
  judge(
    place: string,
    names: readonly string[],
    value: unknown,
    rejection: string | null,
    isExact: boolean,
  ): void {
    this.#cases += 1
    const words = (text: string): string =>
      ` ${text
        .replaceAll(/(?<=[a-z])(?=[A-Z][a-z])|\W+/g, ' ')
        .toLowerCase()
        .trim()} `
    if (rejection === null && !isExact) this.add(`${place} accepts, but changes or should refuse`, value)
    if (rejection !== null && !names.some((name) => words(rejection).includes(words(name)))) {
      this.add(`${place} fails without naming the field for`, value, rejection)
    }
  }

  add(fault: string, value: unknown, example = ''): void {
    const { values = [] } = this.#found.get(fault) ?? {}
    this.#found.set(fault, { values: [...values, value], example })
  }

  /** @throws {Error} there are faults, or too few cases: the sweep has then lost its list */
  assertNone(casesMin: number): void {
    const lines = [...this.#found].map(([fault, { values, example }]) =>
      `${fault} ${inspect(values, { breakLength: Infinity, compact: true })} ${example}`.trim(),
    )
    if (this.#cases < casesMin) lines.push(`There were only ${this.#cases} cases, instead of ${casesMin}`)
    is(lines.length, 0, `\n${lines.join('\n')}`)
  }
}

interface Settings {
  readonly shape: object
  safeParse(given: object): {
    data?: object
    error?: { issues: readonly { path: unknown; message: string }[] }
  }
}

/** Sweeps a zod schema of settings, all of which are numbers. */
export function sweepSettings(schema: Settings): void {
  const faults = new Faults()
  for (const field of Object.keys(schema.shape)) {
    for (const value of oddNumbers) {
      const { data = {}, error } = schema.safeParse({ [field]: value })
      const rejection = error?.issues.map(({ path, message }) => `${path} ${message}`).join() ?? null
      faults.judge(
        field,
        [field],
        value,
        rejection,
        !isSenseless(value, field) && Reflect.get(data, field) === value,
      )
    }
  }
  faults.assertNone(oddNumbers.length)
}
