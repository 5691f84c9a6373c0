// The exit codes that all Quorate CLIs have in common.

import { constants } from 'node:os'

export const exitCodes = {
  success: 0,
  failure: 1,
  /** The arguments or the input are invalid. */
  usage: 2,
  notFound: 3,
} as const

/** Returns the exit code that a shell reports for a process that was killed by `signal`. */
export function exitCodeForSignal(signal: NodeJS.Signals): number {
  return 128 + constants.signals[signal]
}
