import type { LogRecord } from '../group.ts'

/**
 * Returns whether a record of the log only keeps a lease alive: a successful command named `keepAlive` or `renew`, or
 * a timer named `checkLease` that has no result.
 */
export function isRenewal({ kind, name, outcome, detail }: LogRecord): boolean {
  if (outcome !== 'done') return false
  return kind === 'timer'
    ? name === 'checkLease' && detail === null
    : name === 'keepAlive' || name === 'renew'
}
