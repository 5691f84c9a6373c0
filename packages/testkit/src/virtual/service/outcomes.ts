// Checks that the callers were told the truth about their commands. A call that succeeded must have been
// applied exactly once, a call that failed as `unapplied` not at all, and any other call at most once.
//
// We compare totals, which only works for plain commands: operations in the shorthand form that are not
// marked as idempotent. An operation in the long form runs its own code, and may submit any command.

import { type OnceOptions, ServiceError } from '@quorate/client'
import type { Service } from '@quorate/server'
import type { AppliedCommand } from '../../report/transcript.ts'
import type { CommandCounts } from '../../simulate/command-counts.ts'

interface CallCounts {
  submitted: number
  succeeded: number

  /** Number of calls that failed with the outcome `unapplied`. */
  unapplied: number

  /** True if any call had an `idempotencyKey`, in which case several calls may stand for one command. */
  usesIdempotencyKeys: boolean
}

type SubmitCommand = (input: unknown, options?: OnceOptions) => Promise<unknown>

export class Outcomes {
  /** Keyed by the operation's name, which is `PART/NAME` for a part of a combined service. */
  readonly #calls = new Map<string, CallCounts>()

  get counts(): CommandCounts {
    return Object.fromEntries(
      [...this.#calls].map(([name, { submitted, succeeded }]) => [name, { submitted, succeeded }]),
    )
  }

  /** Wraps a client's `submit` object so that each call is counted under `prefix` plus the command's name. */
  wrap<Submit extends object>(submit: Submit, prefix: string): Submit {
    return new Proxy(submit, {
      get: (_, name): SubmitCommand | undefined => {
        const submitCommand = Reflect.get(submit, name) as SubmitCommand | undefined
        if (submitCommand === undefined) return undefined

        return (input, options) => this.#track(prefix + String(name), submitCommand(input, options), options)
      },
    })
  }

  /** Describes the first command that was applied too often or too rarely for the outcomes of its calls. */
  findViolation(service: Service, applied: readonly AppliedCommand[]): string | undefined {
    const slack = this.#countUnattributedCalls(service)

    for (const [name, calls] of this.#calls) {
      if (calls.usesIdempotencyKeys || !isPlainCommand(service, name)) continue

      const appliedCount = applied.filter(
        (command) => command.name === name && command.caller !== undefined,
      ).length
      if (appliedCount < calls.succeeded) return describeMismatch(name, appliedCount, calls)

      if (appliedCount > calls.submitted - calls.unapplied + slack) {
        const hint =
          "The simulation counts only the calls of a caller's 'client'. " +
          `If another client submits '${name}', use 'client' there, too`
        return `${describeMismatch(name, appliedCount, calls)}.\n${hint}`
      }
    }

    return undefined
  }

  /** Counts the calls that may have applied a command without our knowing which one. */
  #countUnattributedCalls(service: Service): number {
    let count = 0
    for (const [name, { submitted, unapplied }] of this.#calls) {
      if (!isPlainCommand(service, name)) count += submitted - unapplied
    }
    return count
  }

  async #track(name: string, call: Promise<unknown>, options?: OnceOptions): Promise<unknown> {
    let calls = this.#calls.get(name)
    if (calls === undefined) {
      calls = { submitted: 0, succeeded: 0, unapplied: 0, usesIdempotencyKeys: false }
      this.#calls.set(name, calls)
    }

    calls.submitted += 1
    if (options?.idempotencyKey !== undefined) calls.usesIdempotencyKeys = true

    try {
      const result = await call
      calls.succeeded += 1
      return result
    } catch (error) {
      if (error instanceof ServiceError && error.outcome === 'unapplied') calls.unapplied += 1
      throw error
    }
  }
}

/** Returns whether the operation exists and is a plain command in every version that has it. */
function isPlainCommand({ mounts }: Service, name: string): boolean {
  return mounts.some(({ part, versions }) => {
    const prefix = part === null ? '' : `${part}/`
    if (!name.startsWith(prefix)) return false

    const path = `commands/${name.slice(prefix.length)}`
    const variants = versions
      .map(({ operations }) => operations.get(path))
      .filter((operation) => operation !== undefined)
    if (variants.length === 0) return false

    return variants.every(
      (operation) => operation.kind === 'commands' && operation.isShorthand && !operation.idempotent,
    )
  })
}

function describeMismatch(name: string, appliedCount: number, calls: CallCounts): string {
  return (
    `The group applied '${name}' ${appliedCount} times, but of its ${calls.submitted} calls, ` +
    `${calls.succeeded} succeeded and ${calls.unapplied} failed as 'unapplied'`
  )
}
