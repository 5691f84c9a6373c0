// Compares what the callers were told with what the group has applied.

import { type OnceOptions, ServiceError } from '@quorate/client'
import type { Service } from '@quorate/server'
import type { AppliedCommand } from '../../report/transcript.ts'
import type { CommandCounts } from '../../simulate/command-counts.ts'

interface Calls {
  submitted: number
  succeeded: number
  /** Calls that have failed with the outcome `unapplied`. */
  unapplied: number
  /** True if a call has had an `idempotencyKey`, so that several may stand for one command. */
  hasOwnKeys: boolean
}

function isPlainCommand({ mounts }: Service, path: string): boolean {
  return mounts.some(({ part, versions }) => {
    const prefix = part === null ? '' : `${part}/`
    const found = versions.map(({ operations }) => operations.get(`commands/${path.slice(prefix.length)}`))
    return (
      path.startsWith(prefix) &&
      found.some(Boolean) &&
      found.every(
        (each) => each === undefined || (each.kind === 'commands' && each.isShorthand && !each.idempotent),
      )
    )
  })
}

export class Outcomes {
  /** By operation. That of a part is named `PART/NAME`. */
  readonly #calls = new Map<string, Calls>()

  get counts(): CommandCounts {
    return Object.fromEntries(
      [...this.#calls].map(([name, { submitted, succeeded }]) => [name, { submitted, succeeded }]),
    )
  }

  /** Returns a `submit` that counts its calls. */
  wrap<Submit extends object>(submit: Submit, prefix: string): Submit {
    return new Proxy(submit, {
      get: (_, name) => {
        const call = Reflect.get(submit, name) as
          | ((input: unknown, options?: OnceOptions) => Promise<unknown>)
          | undefined
        return (
          call &&
          ((input: unknown, options?: OnceOptions) =>
            this.#count(prefix + String(name), call(input, options), options))
        )
      },
    })
  }

  /**
   * Returns a violation if a command was applied more often than its calls allow, or less often than they
   * were confirmed. An operation in the long form may submit any command, so each of its calls allows one
   * more.
   */
  findViolation(service: Service, applied: readonly AppliedCommand[]): string | undefined {
    const others = [...this.#calls].filter(([name]) => !isPlainCommand(service, name))
    const slack = others.reduce((sum, [, { submitted, unapplied }]) => sum + submitted - unapplied, 0)
    for (const [name, { submitted, succeeded, unapplied, hasOwnKeys }] of this.#calls) {
      if (hasOwnKeys || !isPlainCommand(service, name)) continue
      const times = applied.filter((each) => each.name === name && each.caller !== undefined).length
      const violation = `The group has applied '${name}' ${times} times. But of its ${submitted} calls, ${succeeded} have succeeded, and ${unapplied} have failed as 'unapplied'`
      if (times < succeeded) return violation
      if (times > submitted - unapplied + slack) {
        return `${violation}.\nThe simulation counts only the calls of a caller's 'client'. If another client submits '${name}', use 'client' there, too`
      }
    }
    return undefined
  }

  async #count(name: string, call: Promise<unknown>, options?: OnceOptions): Promise<unknown> {
    const calls = this.#calls.get(name) ?? { submitted: 0, succeeded: 0, unapplied: 0, hasOwnKeys: false }
    this.#calls.set(name, calls)
    calls.submitted += 1
    calls.hasOwnKeys ||= options?.idempotencyKey !== undefined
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
