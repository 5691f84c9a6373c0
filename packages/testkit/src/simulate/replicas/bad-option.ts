// The error for a mistake in the arguments of `simulate`. Unlike a `Violation`, it is no failure of a seed.

import { QuorateError } from '@quorate/core'

export const messagePrefix = 'simulate: '

export function throwBadOption(message: string): never {
  throw new QuorateError('BadOption', messagePrefix + message)
}
