import type { LogRecord } from '../types.ts'

/** Returns whether a log record does nothing but keep a lease alive. */
export function isRenewal({ kind, name, outcome }: LogRecord): boolean {
  const isSuccessfulCommand = outcome === 'done' && kind !== 'timer'
  return isSuccessfulCommand && (name === 'keepAlive' || name === 'renew')
}
