// Validates the options of the clients' public calls, before anything is sent.

import { type OptionNames, optionsProblem } from '@quorate/util'
import { ServiceError } from './errors.ts'

/** @throws {ServiceError} `bad-request` if `options` is not an object, or has an unknown name or a bad `signal` */
export function checkOptions<Options>(options: Options, names: OptionNames<NoInfer<Options>>): void {
  const problem = optionsProblem(options, names)
  if (problem !== null) throw new ServiceError('bad-request', problem, { outcome: 'unapplied' })
}

/**
 * Rejects options for a call that has none, such as `{ dryRun: true }` for an import. Other surplus arguments
 * are allowed, such as the index that `Array.map` passes to its callback.
 *
 * @param extra the arguments after the call's last parameter
 */
export function checkNoOptions([options]: readonly unknown[]): void {
  if (typeof options === 'object' && options !== null) checkOptions(options, {})
}
