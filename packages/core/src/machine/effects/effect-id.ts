// Derives the id with which other systems can recognize the attempts of one effect (R14.13).

import { hash } from 'node:crypto'
import type { Effect } from './model.ts'

/**
 * Returns an id in the form of a UUID, which is valid in any header whatever the key contains. A retry may run in
 * a later build, so the result for an effect must never change.
 *
 * `sequence` alone tells the effects of one history apart. A restore makes it repeat, but at a later time of day.
 */
export function deriveEffectId({ key, sequence, startedMs }: Effect): string {
  const hex = hash('sha256', JSON.stringify([key, sequence, startedMs ?? null]))

  // The two fixed digits mark a UUID of version 8, whose other bits the application defines (RFC 9562).
  return hex.replace(/^(.{8})(.{4}).(.{3}).(.{3})(.{12}).*/, '$1-$2-8$3-8$4-$5')
}
