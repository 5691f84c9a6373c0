// The records of `replica.history`, each of which describes one call of a machine's function. The history
// keeps the calls in their encoded form, and turns them into records only when they are read.

import type { Process } from '../../model/identity.ts'
import { frozenCopy } from '../data/frozen-copy.ts'
import { settingsCommand } from '../define/settings/settings.ts'
import { isReserved } from '../effects/effects.ts'
import { callsOf } from '../run/commands.ts'
import type { EntryContext } from '../run/context.ts'
import type { Phase } from '../run/machine-failure.ts'
import { type CommandResponse, notCalled, RejectedResponse } from '../run/responses.ts'

/** One step of an applied entry, such as a command or a timer that fired. */
export interface HistoryRecord {
  /** `'effect'` is the outcome of an effect, and `'upgrade'` a migration to a new version of the machine. */
  readonly kind: 'command' | 'timer' | 'effect' | 'membership' | 'upgrade'

  /** The part of a combined machine, or `null` if the record concerns the whole machine. */
  readonly part: string | null

  /** Name of the command, timer or effect; otherwise `onMembership` or `migrate`. */
  readonly name: string

  /**
   * Input of a command or timer; `[input, outcome]` of an effect; the `MembershipChange`; or the versions of
   * an upgrade, as `{ from, to }`.
   */
  readonly input: unknown

  /** The process that submitted the command; `null` for all other records. */
  readonly origin: Process | null

  /** The value of `ctx.caller.name`. Absent if the command has no caller. */
  readonly caller?: string

  readonly outcome: RecordOutcome
}

/** How a call of the machine's function ended. */
export type RecordOutcome =
  | { readonly status: 'done'; readonly result: unknown }
  /** The command threw a `Rejection` with this content. */
  | { readonly status: 'rejected'; readonly code: string; readonly message: string; readonly data: unknown }
  /** The machine's function threw another error, and its changes were undone. */
  | { readonly status: 'failed'; readonly error: string }

/** The calls that a log entry made in one of its phases. */
export interface PhaseCalls extends Pick<EntryContext, 'phase' | 'origin'> {
  /** The functions' names and inputs, encoded as commands. */
  readonly commands: Uint8Array

  readonly responses: readonly CommandResponse[]

  /** The errors that the functions threw, as a sparse array with the same indexes as `responses`. */
  readonly errors: readonly string[]
}

const kindByPhase: Readonly<Record<Phase, HistoryRecord['kind']>> = {
  timers: 'timer',
  migration: 'upgrade',
  membership: 'membership',
  commands: 'command',
  effects: 'effect',
}

/**
 * Decodes the calls of one phase. Quorate's internal commands are omitted, except for changes to settings.
 *
 * @param version the machine version whose inputs to decode
 * @param hasParts whether the machine is a combined one, whose functions are named `part/name`
 */
export function decodePhase(phaseCalls: PhaseCalls, version: number, hasParts: boolean): HistoryRecord[] {
  const { phase, origin, commands, responses, errors } = phaseCalls
  const calls = [...callsOf({ commands, count: responses.length }, version)]
  const records: HistoryRecord[] = []

  for (const [index, { name: fullName, input, caller }] of calls.entries()) {
    const response = responses[index]
    if (response === notCalled || isHiddenCommand(fullName)) continue

    const slashIndex = hasParts ? fullName.indexOf('/') : -1
    const part = slashIndex < 0 ? null : fullName.slice(0, slashIndex)
    const name = fullName.slice(slashIndex + 1)

    const outcome = toOutcome(response, errors[index])
    const record = { kind: kindByPhase[phase], part, name, input, origin, outcome }
    records.push(caller === undefined ? record : { ...record, caller })
  }
  return records
}

function isHiddenCommand(name: string): boolean {
  return isReserved(name) && name !== settingsCommand
}

/**
 * Copies the response, because a reader could otherwise modify the replicated state through a Date or
 * Uint8Array, which cannot be frozen.
 */
function toOutcome(response: CommandResponse, error: string | undefined): RecordOutcome {
  if (error !== undefined) return { status: 'failed', error }

  if (response instanceof RejectedResponse) {
    const { code, message, data } = response
    return { status: 'rejected', code, message, data: frozenCopy(data, 'The data of a Rejection') }
  }

  return { status: 'done', result: frozenCopy(response, 'A result') }
}
