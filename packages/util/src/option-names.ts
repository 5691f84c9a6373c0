// Validates the names of options. Node.js runs TypeScript without checking it, so a misspelt option would
// otherwise be ignored in silence.

import { signalOptionProblem } from './signal-option.ts'

/** The names of all options of a call, as in `{ signal: true }`. The compiler checks that none is missing. */
export type OptionNames<Options> = { readonly [Name in keyof Options]-?: true }

/** Returns a message, or `null` if `options` is an object with only known names and a valid `signal`. */
export function optionsProblem(options: unknown, names: object): string | null {
  const problem = signalOptionProblem(options)
  if (problem !== null) return problem

  const unknown = Object.keys(options as object).find((name) => !Object.hasOwn(names, name))
  if (unknown === undefined) return null

  const validNames = Object.keys(names).join(', ')
  const hint = validNames === '' ? 'This call takes no options' : `Valid options: ${validNames}`
  return `There is no option ${unknown}. ${hint}`
}

/** @throws {TypeError} see `optionsProblem` */
export function checkOptions<Options>(options: Options, names: OptionNames<NoInfer<Options>>): void {
  const problem = optionsProblem(options, names)
  if (problem !== null) throw new TypeError(problem)
}
