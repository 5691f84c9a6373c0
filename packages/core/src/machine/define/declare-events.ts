// Declares the type of the events that a machine emits. The declaration is only for the compiler. Events are
// deliberately not validated at run time, because replicas may have different versions of a schema library,
// and a check in `ctx.emit` could then make them diverge.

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

/** Validates the `events` option, which a JavaScript caller could set to anything, including `null`. */
export function checkEvents(events: EventDeclaration | undefined): void {
  if (events === undefined) return

  if (events?.['~standard'] === undefined) {
    badOption(`events must be a Standard Schema or declareEvents<Type>() (got ${inspect(events)})`)
  }
}
