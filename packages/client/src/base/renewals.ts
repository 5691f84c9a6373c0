import type { LogRecord } from '../types.ts'

/**
 * Returns whether a record of the log only keeps a lease alive: a successful command named `keepAlive` or
 * `renew`.
 */
export const isRenewal = ({ kind, name, outcome }: LogRecord): boolean =>
  outcome === 'done' && kind !== 'timer' && (name === 'keepAlive' || name === 'renew')
