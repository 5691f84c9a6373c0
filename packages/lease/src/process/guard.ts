// The *guard* is a separate process that kills our children before their leases expire, even if this process
// hangs. `GuardClient` is our side of that arrangement: it starts the guard, keeps it informed of each
// child's deadline, and replaces it if it hangs or exits. guard-program.ts has the guard's code, and
// describes the lines that we send to it.

import type { ChildProcess } from 'node:child_process'
import { guardProgram } from './guard-program.ts'
import { startPerl, systemCalls } from './perl.ts'

/**
 * A live view of a child process and all its descendants. The client only reads it, while its owner
 * (spawn-leased.ts) changes `target` and `killAtNs`. The guard learns of a change at the next heartbeat, or
 * immediately if the owner calls `update`.
 */
export interface ProcessTree {
  /** Process id of the child, or the negative number of its process group. 0 until the child has started. */
  readonly target: number

  /** Value of QUORATE_LEASE in the environment of these processes. */
  readonly mark: string

  /** Time at which the guard must send SIGKILL, on the clock of `process.hrtime.bigint()`. */
  readonly killAtNs: bigint
}

/** How often all deadlines are sent again, since a renewed lease moves its deadline without notifying us. */
const heartbeatIntervalMs = 200

/** A guard that does not respond for more than this many intervals is replaced. */
const silentIntervalsMax = 10

class GuardClient {
  readonly #trees = new Set<ProcessTree>()

  /** `undefined` before the first start, and from a guard's `exit` event until its replacement starts. */
  #guard: ChildProcess | undefined

  /** Runs only while `#trees` is not empty. */
  #heartbeatTimer: NodeJS.Timeout | undefined

  #silentIntervals = 0

  /** Starts a guard unless there already is one. Returns false if it cannot be started. */
  ensureStarted(): boolean {
    if (this.#guard === undefined) {
      this.#guard = this.#spawn()
      this.#sendAll()
    }
    return this.#guard !== undefined
  }

  add(tree: ProcessTree): void {
    this.#trees.add(tree)
    this.#heartbeatTimer ??= setInterval(() => this.#heartbeat(), heartbeatIntervalMs).unref()
    this.update(tree)
  }

  delete(tree: ProcessTree): void {
    this.#trees.delete(tree)
    this.#write(`- ${tree.mark}`)

    if (this.#trees.size === 0) {
      clearInterval(this.#heartbeatTimer)
      this.#heartbeatTimer = undefined
      this.#silentIntervals = 0
    }
  }

  update(tree: ProcessTree): void {
    this.#write(`+ ${formatTree(tree)}`)
  }

  /** Asks the guard to signal the processes that the caller cannot reach through `target`. */
  signalOthers({ target, mark }: ProcessTree, signal: number): void {
    this.#write(`${signal} ${target} ${mark}`)
  }

  /** Sends all deadlines again. The guard responds, which tells us that it still works. */
  #heartbeat(): void {
    this.#silentIntervals += 1

    if (this.#silentIntervals > silentIntervalsMax) {
      this.#silentIntervals = 0
      process.emitWarning(
        'The guard of leased processes did not respond and is being replaced. If this process hangs before the new guard runs, leased processes outlive their leases.',
        { code: 'QUORATE_LEASED_PROCESS' },
      )
      this.#guard?.kill('SIGKILL')
    }

    // Replace a guard that has exited. If we killed it just now, its `exit` event is still to come, so the
    // replacement starts at a later heartbeat.
    this.ensureStarted()
    this.#sendAll()
  }

  #sendAll(): void {
    const trees = [...this.#trees].map(formatTree)
    this.#write(['=', ...trees].join(' '))
  }

  /** Drops the line if there is no guard. A new guard receives all deadlines when it starts. */
  #write(line: string): void {
    this.#guard?.stdin?.write(`${line}\n`)
  }

  /** Returns `undefined` if the process cannot be started. `#heartbeat` tries again. */
  #spawn(): ChildProcess | undefined {
    if (systemCalls === undefined) return undefined

    let guard: ChildProcess
    try {
      guard = startPerl(guardProgram(process.pid, systemCalls))
    } catch {
      return undefined
    }

    // A failed start also shows as a missing process id, so the event needs no handling.
    guard.on('error', () => {})
    if (guard.pid === undefined) return undefined

    guard.on('exit', () => {
      this.#guard = undefined
    })
    guard.stdout?.on('data', () => {
      this.#silentIntervals = 0
    })

    return guard
  }
}

const formatTree = (tree: ProcessTree): string => `${tree.target} ${tree.mark} ${tree.killAtNs}`

/** All children share one client, and therefore one guard. */
export const guardClient: GuardClient = new GuardClient()
