// The defaults that depend on `NODE_ENV`.

import type { Storage } from '../../ports/storage.ts'
import type { Transport } from '../../ports/transport.ts'

/** Checks that decide nothing in the log, such as those of watches, are on unless this is true. */
export function isProduction(): boolean {
  return process.env['NODE_ENV'] === 'production'
}

/**
 * Returns whether somebody is evidently developing, which turns the determinism guard on by default. An unset
 * `NODE_ENV` is no evidence. The guard must be off wherever data matters, because a trap can fire on one
 * replica alone, for example in a library that sets itself up on first use, and so undo a confirmed command.
 */
export function isDeveloping(transport: Transport, storage: Storage | undefined): boolean {
  const environment = process.env['NODE_ENV']
  if (environment === 'development' || environment === 'test') return true

  return !isProduction() && transport.reach === 'process' && storage === undefined
}
