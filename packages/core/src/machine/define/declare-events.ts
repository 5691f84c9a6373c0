// The type of a machine's events. Only the compiler uses it: replicas may have different versions of a schema
// library, so a check in `ctx.emit` could make them diverge.

import { inspect } from 'node:util'
import type { StandardSchemaV1 } from '@standard-schema/spec'
import { badOption } from '../../errors.ts'

/** The option `events` of `defineMachine`: a Standard Schema, or the result of `declareEvents`. */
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
export const declareEvents = <Event>(): EventDeclaration<Event> => ({ '~standard': {} })

export function checkEvents(events: EventDeclaration | undefined): void {
  if (events !== undefined && events?.['~standard'] === undefined) {
    badOption(`events must be a Standard Schema or declareEvents<Type>() (got ${inspect(events)})`)
  }
}
