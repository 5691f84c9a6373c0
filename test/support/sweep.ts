// A *sweep* sends unusual values to every field in a list that is derived from the code, such as the OpenAPI
// document. Each value must either take effect exactly as it was sent, or be rejected with a message that
// names the field. Anything else is a *fault*. This file provides the values and collects the faults.

import { inspect } from 'node:util'
import { is } from 'uvu/assert'

/** Strings that a URL, a proxy, a shell, JSON, YAML or a JavaScript object could alter or misinterpret. */
export const oddTexts: readonly string[] = [
  'a/b',
  'a//b',
  '/a',
  'a/',
  '/',
  'a/./b',
  'a/../b',
  '../jobs/a',
  'a/runs',
  'a/changes',
  'a\\b',
  '.',
  '..',
  '...',
  '-',
  '-a',
  '*',
  'a/-',
  '~',
  'a b',
  ' a ',
  'a+b',
  'a%b',
  'a%2Fb',
  'a?b=c',
  'a&name=b',
  'a#b',
  'a;b',
  'a: b',
  `'"$a`,
  'a\n',
  'a\n\n',
  'a\r\nb\r',
  '\t',
  'a\0b',
  '\x1b[31m',
  '\x7f\x85\u2028',
  // The last one is half of a surrogate pair, which UTF-8 cannot express.
  '\u00e9',
  'e\u0301',
  '\u{1f600}',
  '\ufeffa',
  '\ufffd',
  '\ud83d',
  '__proto__',
  'constructor',
  'null',
  'true',
  '007',
  '1e3',
  '',
]

/** Returns whether a string is free of lone surrogates. */
export const isWellFormed = (text: string): boolean => !/\p{Cs}/u.test(text)

export const oddNumbers: readonly number[] = [Number.NaN, Infinity, -Infinity, 0, -1, 1.5, 2 ** 53]

/** Numbers that a field may accept, but that overflow a Node.js timer or any sum. */
export const largeNumbers: readonly number[] = [2 ** 31, Number.MAX_SAFE_INTEGER]

/** The durations that may be 0. For all others, 0 is a mistake, such as a timeout that every run exceeds. */
const zeroableDurations: readonly string[] = [
  // No waiting.
  'waitMs',
  'holdMs',
  'lockDelayMs',
  'delay',
  'retryAfter',
  '--retry-after',
  '--drain-timeout',
  // No time to clean up.
  'graceMs',
  '--grace',
  // No further attempts.
  'deadlineMs',
  'outageDeadlineMs',
  // These are Unix timestamps.
  'fromMs',
  'untilMs',
]

/** Whether a field must reject a number. Fields that accept fractions or infinity say so in their sweep. */
export function isSenseless(value: number, field: string, isDuration = field.endsWith('Ms')): boolean {
  if (value !== 0) return !Number.isSafeInteger(value) || value < 0

  const [name = ''] = field.split(' ')
  return isDuration && !zeroableDurations.includes(name)
}

/** Returns whether a message contains a field's name as whole words, ignoring case and punctuation. */
function mentions(message: string, name: string): boolean {
  return ` ${toWords(message)} `.includes(` ${toWords(name)} `)
}

/** Converts both `retryAfter` and `--retry-after` to `retry after`. */
function toWords(text: string): string {
  const wordBoundary = /(?<=[a-z])(?=[A-Z][a-z])|\W+/g
  return text.replaceAll(wordBoundary, ' ').toLowerCase().trim()
}

/** Collects the faults of a sweep, so that one run shows all of them. */
export class Faults {
  /** The values that failed and the last example, by the fault's description. */
  readonly #faults = new Map<string, { values: unknown[]; example: string }>()

  #caseCount = 0

  /**
   * Checks the outcome of sending one value to one field, and records a fault if it is wrong.
   *
   * @param title identifies the field in the report
   * @param names a rejection must mention at least one of these
   * @param rejection the error message, or `null` if the value was accepted
   * @param isExact whether the value is acceptable and took effect unchanged
   */
  check(
    title: string,
    names: readonly string[],
    value: unknown,
    rejection: string | null,
    isExact: boolean,
  ): void {
    this.#caseCount += 1

    if (rejection === null) {
      if (!isExact) this.add(`${title} accepts, but changes or should reject`, value)
      return
    }

    const namesField = names.some((name) => mentions(rejection, name))
    if (!namesField) this.add(`${title} fails without naming the field for`, value, rejection)
  }

  add(fault: string, value: unknown, example = ''): void {
    const values = this.#faults.get(fault)?.values ?? []
    this.#faults.set(fault, { values: [...values, value], example })
  }

  /** @throws {Error} if there are faults, or so few cases that the sweep's field list must be incomplete */
  assertNone(casesMin: number): void {
    const lines = [...this.#faults].map(([fault, { values, example }]) =>
      `${fault} ${inspect(values, { breakLength: Infinity, compact: true })} ${example}`.trim(),
    )
    if (this.#caseCount < casesMin) {
      lines.push(`There were only ${this.#caseCount} cases, instead of ${casesMin}`)
    }

    is(lines.length, 0, `\n${lines.join('\n')}`)
  }
}

interface SettingsSchema {
  readonly shape: object
  safeParse(input: object): {
    data?: object
    error?: { issues: readonly { path: unknown; message: string }[] }
  }
}

/** Sweeps a zod schema of settings, all of which are numbers. */
export function sweepSettings(schema: SettingsSchema): void {
  const faults = new Faults()

  for (const field of Object.keys(schema.shape)) {
    for (const value of oddNumbers) {
      const { data = {}, error } = schema.safeParse({ [field]: value })
      const rejection = error?.issues.map(({ path, message }) => `${path} ${message}`).join() ?? null
      const isExact = !isSenseless(value, field) && Reflect.get(data, field) === value
      faults.check(field, [field], value, rejection, isExact)
    }
  }

  faults.assertNone(oddNumbers.length)
}
