// Declares the types of a machine's events, and of the data of its rejections. A declaration is only for the
// compiler. The values are deliberately not validated at run time, because replicas may have different versions
// of a schema library, and a check in a reducer could then make them diverge.

import { inspect } from 'node:util'
import type { StandardSchemaV1 } from '@standard-schema/spec'
import { badOption } from '../../errors.ts'

/** The `events` option of `defineMachine`: a Standard Schema, or the result of `declareEvents`. */
export interface EventDeclaration<Event = unknown> {
  readonly '~standard': Pick<StandardSchemaV1.Props<unknown, Event>, 'types'>
}

/**
 * Declares the events of a machine by their type, without a schema library.
 *
 * ```ts
 * events: declareEvents<{ acquired: string } | { expired: string }>(),
 * ```
 */
export function declareEvents<Event>(): EventDeclaration<Event> {
  return { '~standard': {} }
}

/**
 * Declares the data of a rejection by its type, without a schema library.
 *
 * ```ts
 * rejectionData: { held: declareData<{ holder: string }>() },
 * ```
 */
export function declareData<Data>(): EventDeclaration<Data> {
  return declareEvents<Data>()
}

/** Validates a declaration, which a JavaScript caller could set to anything, including `null`. */
export function checkDeclaration(path: string, declaration: unknown, declarer: string): void {
  if (declaration === undefined) return

  if ((declaration as EventDeclaration | null)?.['~standard'] === undefined) {
    badOption(`${path} must be a Standard Schema or ${declarer}<Type>() (got ${inspect(declaration)})`)
  }
}
