// The guard is a process that kills children before their leases expire, even if the process that started
// them hangs. This module starts the guard, sends it the leases, and replaces it if it hangs or exits.
// guard-program.ts describes the lines that we send.

import type { ChildProcess } from 'node:child_process'
import { guardProgram } from './guard-program.ts'
import { startPerl, systemCalls } from './perl.ts'

/** A child process and all its descendants. */
export interface Guarded {
  /** Process id of the child, or the negative number of its process group. 0 until the child has started. */
  readonly target: number

  /** Value of QUORATE_LEASE in the environment of these processes. */
  readonly mark: string

  /** Time at which the guard must send SIGKILL, on the clock of `process.hrtime.bigint()`. */
  readonly killAtNs: bigint
}

/**
 * Interval in milliseconds at which the guard receives all leases again, since they may have been extended.
 */
const intervalMs = 200

/** A guard that does not respond for more than this many intervals is replaced. */
const silentIntervalsMax = 10

class Guard {
  readonly #guarded = new Set<Guarded>()
  #process: ChildProcess | undefined
  #timer: NodeJS.Timeout | undefined
  #silentIntervals = 0

  /** Starts the guard process if necessary. Returns whether it runs. */
  start(): boolean {
    if (this.#process === undefined) {
      this.#process = this.#spawn()
      this.#sendAll()
    }
    return this.#process !== undefined
  }

  add(guarded: Guarded): void {
    this.#guarded.add(guarded)
    this.#timer ??= setInterval(() => this.#heartbeat(), intervalMs).unref()
    this.update(guarded)
  }

  delete(guarded: Guarded): void {
    this.#guarded.delete(guarded)
    this.#write(`- ${guarded.mark}`)

    if (this.#guarded.size === 0) {
      clearInterval(this.#timer)
      this.#timer = undefined
      this.#silentIntervals = 0
    }
  }

  update(guarded: Guarded): void {
    this.#write(`+ ${formatLease(guarded)}`)
  }

  /** Sends a signal to all processes with this `mark`, except for those of `target`. */
  signalOthers({ target, mark }: Guarded, signal: number): void {
    this.#write(`${signal} ${target} ${mark}`)
  }

  /** Sends all leases again. The guard responds to this, which tells us that it still works. */
  #heartbeat(): void {
    this.#silentIntervals += 1

    if (this.#silentIntervals > silentIntervalsMax) {
      this.#silentIntervals = 0
      process.emitWarning(
        'The guard of leased processes did not respond and is being replaced. If this process hangs before the new guard runs, leased processes outlive their leases.',
        { code: 'QUORATE_LEASED_PROCESS' },
      )
      this.#process?.kill('SIGKILL')
    }

    this.start()
    this.#sendAll()
  }

  #sendAll(): void {
    const leases = [...this.#guarded].map(formatLease)
    this.#write(['=', ...leases].join(' '))
  }

  #write(line: string): void {
    this.#process?.stdin?.write(`${line}\n`)
  }

  /** Returns `undefined` if the process cannot be started. `#heartbeat` tries again. */
  #spawn(): ChildProcess | undefined {
    if (systemCalls === undefined) return undefined

    let child: ChildProcess
    try {
      child = startPerl(guardProgram(process.pid, systemCalls))
    } catch {
      return undefined
    }

    // A failed start also shows as a missing process id, so the event needs no handling.
    child.on('error', () => {})
    if (child.pid === undefined) return undefined

    child.on('exit', () => {
      this.#process = undefined
    })
    child.stdout?.on('data', () => {
      this.#silentIntervals = 0
    })

    return child
  }
}

const formatLease = (guarded: Guarded): string => `${guarded.target} ${guarded.mark} ${guarded.killAtNs}`

export const guard: Guard = new Guard()
