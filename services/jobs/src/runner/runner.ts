// Performs the attempts that the group assigns to this node, each in one of a fixed number of slots. The
// runner checks that the job is permitted, acquires its lock, reports the start, and then runs its command,
// request or handler under a lease that ends if the attempt is stopped, times out or loses the lock.

import { parseDuration, reasonOf } from '@quorate/client/base'
import { type EffectAttempt, Rejection } from '@quorate/core'
import { Lease } from '@quorate/lease'
import type { HeldLock, HoldLock } from '@quorate/locks'
import { CommandLost, type Launcher, ownLauncher, PrivilegedLauncher } from '@quorate/privileged'
import type { JobsReplica } from '../machine/machine.ts'
import { label, labelsMax } from '../machine/nodes.ts'
import type { AttemptInput, AttemptResult, LockTurn } from '../machine/state.ts'
import { Applications } from './applications.ts'
import { lostResult, type RunAttempt } from './attempt.ts'
import { describeCause } from './cause.ts'
import { runCommand } from './command.ts'
import { LabelPublisher } from './labels.ts'
import { RunLocks } from './locks.ts'
import { type PermissionOptions, Permissions } from './permissions.ts'
import { Reports } from './reports.ts'
import { sendRequest } from './request.ts'

/** Calls `use` with the current tags, and again after each change. */
export type LiveTags = (use: (tags: readonly string[]) => void) => void

export interface RunnerOptions extends PermissionOptions {
  /**
   * Number of attempts that this node performs at the same time. Waiting for a lock does not count.
   * Default: 200.
   */
  readonly concurrency?: number | undefined

  /** Acquires the locks that jobs need. Without this function, jobs with a `lock` fail on this node. */
  readonly holdLock?: HoldLock | undefined

  /** Additional tags that can come and go. A run that has already started continues if its tag disappears. */
  readonly liveTags?: LiveTags | undefined

  /** Returns the URL of the web page, for links in alerts. Default: alerts have no links. */
  readonly pageUrl?: (() => string | null) | undefined

  /** Receives problems that an operator must solve. Default: `process.emitWarning`. */
  readonly warn?: ((message: string) => void) | undefined
}

const defaultConcurrency = 200

const defaultTimeout = '1d'

/** Requests have a shorter default, because servers often accept a request and never respond. */
const defaultRequestTimeout = '5m'

/**
 * Maximum number of runs that queue for locks through one node. Further runs wait until they can join a
 * queue. Each queued run needs a session of the lock service, which by default allows 1,000 per node.
 */
const lockWaitsMax = 500

/** Runs jobs on this node until the replica closes. Returns the interface for applications with handlers. */
export function runJobs(replica: JobsReplica, options: RunnerOptions = {}): Applications {
  const runner = new Runner(replica, options)

  replica.perform({ attempt: runner.attempt }, { concurrency: runner.slots })
  replica.perform({ awaitLock: runner.awaitLock }, { concurrency: lockWaitsMax })
  return runner.applications
}

class Runner {
  readonly applications: Applications
  readonly slots: number

  readonly #nodeid: number
  readonly #permissions: Permissions
  readonly #launcher: Launcher
  readonly #reports: Reports
  readonly #locks: RunLocks
  readonly #labelPublisher: LabelPublisher
  readonly #pageUrl: () => string | null

  #handlers: readonly string[] = []
  #usedSlots = 0

  constructor(replica: JobsReplica, options: RunnerOptions) {
    this.slots = options.concurrency ?? defaultConcurrency
    this.#nodeid = replica.status.self.nodeid
    this.#permissions = new Permissions(this.#nodeid, options)
    this.#reports = new Reports(replica)
    this.#locks = new RunLocks(options.holdLock)
    this.#pageUrl = options.pageUrl ?? (() => null)
    this.#labelPublisher = new LabelPublisher(replica)

    // The labels change with the launcher's users, the applications' handlers and the live tags.
    const { permitsCommands, permitsHandlers } = this.#permissions
    this.#launcher = permitsCommands ? openLauncher(options, () => this.#publishLabels()) : ownLauncher
    this.applications = new Applications({
      arePermitted: permitsHandlers,
      handlersMax: () => labelsMax - this.#nodeLabels().length,
      onHandlersChange: (handlers) => this.#setHandlers(handlers),
    })
    options.liveTags?.((tags) => this.#setLiveTags(tags))
    this.#publishLabels()

    // The node may already be draining, because a drain is part of the stored state.
    this.#updateDraining(replica)
    replica.on('drain', () => this.#updateDraining(replica))
  }

  /** Performs the `awaitLock` effect. */
  readonly awaitLock = async (input: AttemptInput, { signal }: EffectAttempt): Promise<LockTurn> => {
    this.#permissions.check(input.spec, input.target)

    const hasFreeSlot = (): boolean => this.#usedSlots + this.#locks.reservationCount < this.slots
    const isReserved = await this.#locks.reserve(input, signal, hasFreeSlot)
    return { keptOn: isReserved ? this.#nodeid : null }
  }

  /** Performs the `attempt` effect. */
  readonly attempt = (input: AttemptInput, effect: EffectAttempt): Promise<AttemptResult> => {
    this.#usedSlots += 1
    return this.#runAttempt(input, effect).finally(() => {
      this.#usedSlots -= 1
    })
  }

  async #runAttempt(input: AttemptInput, { token, signal, lease }: EffectAttempt): Promise<AttemptResult> {
    const { run, attempt, target } = input
    const spec = this.#permissions.check(input.spec, target)

    let lock: HeldLock | null = null
    if (spec.lock !== undefined) {
      try {
        lock = await this.#locks.tryAcquire(input, signal)
      } catch (error) {
        // Only a rejection fails the run. Any other error means an outage, after which the run can restart.
        if (error instanceof Rejection) throw error
        return lostResult(reasonOf(error))
      }
      if (lock === null) return lockBusyResult(this.#nodeid)
    }

    try {
      // The tag may have disappeared just after the attempt was assigned. Another node can still start it.
      if (!this.#permissions.hasTag(spec)) {
        return lostResult(`Node ${this.#nodeid} does not have the tag '${spec.tag}'`)
      }

      // For a handler, the start is reported later, when the application first renews its lease.
      const begin = (): Promise<void> => abortable(this.#reports.reportStart({ run, attempt, token }), signal)
      if (spec.handler === undefined) await begin()

      const output = this.#reports.open({ run, token })
      const lockToken = lock?.token ?? null
      const cause = describeCause(input, this.#pageUrl())
      const context = { ...input, spec, cause, token, lockToken, lease, lend: lease.lend, output, begin }

      const result = await this.#performWithTimeout(context, lock)
      output.end()

      // Remaining output normally travels with the result, but the group ignores a stopped attempt's result.
      if (signal.aborted) await this.#reports.flush(output)
      const { text, omitted } = await this.#reports.close(output)
      return { ...result, output: text, omitted }
    } finally {
      lock?.release()
    }
  }

  /** Performs an attempt, and aborts it if it times out or loses its lock. */
  async #performWithTimeout(attempt: RunAttempt, lock: HeldLock | null): Promise<AttemptResult> {
    const timeout = timeoutOf(attempt)
    using lease = new Lease({ within: lock === null ? [attempt.lease] : [attempt.lease, lock] })
    const timeoutError = new Error(`It took longer than its timeout of ${timeout}`)
    const timer = setTimeout(() => lease.end(timeoutError), parseDuration(timeout))

    try {
      const result = await this.#perform({ ...attempt, lease }).catch(errorResult)
      if (!lease.signal.aborted) return result

      // An attempt that no application started counts as lost, not timed out, so the run can still start.
      if (result.isLost === true) return result

      // The timeout counts only if it is what ended the lease, not if it fired while the command was exiting.
      const isTimeout = lease.signal.reason === timeoutError

      // An attempt that lost its lock counts as lost even with exit code 0, which many commands return after
      // SIGTERM. If it was `attempt.lease` that ended, as after a stop, the group ignores this result.
      return { ...result, ok: false, message: lease.signal.reason.message, isTimeout, isLost: !isTimeout }
    } finally {
      clearTimeout(timer)
    }
  }

  async #perform(attempt: RunAttempt): Promise<AttemptResult> {
    const { command, request } = attempt.spec
    if (command !== undefined) return runCommand(attempt, this.#launcher)
    if (request !== undefined) return sendRequest(attempt, this.#launcher)
    return this.applications.perform(attempt)
  }

  #setHandlers(handlers: readonly string[]): void {
    this.#handlers = handlers
    this.#publishLabels()
  }

  #setLiveTags(tags: readonly string[]): void {
    this.#permissions.setLiveTags(tags)
    this.#publishLabels()
  }

  #nodeLabels(): readonly string[] {
    return this.#permissions.labels(this.#launcher.users)
  }

  #publishLabels(): void {
    const labels = [...this.#nodeLabels(), ...this.#handlers.map(label.handler)]

    // This cuts off handlers only if the node gained labels after the handlers had used up all the free ones.
    this.#labelPublisher.publish(labels.slice(0, labelsMax))
  }

  #updateDraining(replica: JobsReplica): void {
    const isDraining = replica.status.drainingUntil !== null

    // Applications must move, or runs would wait for this node although another node could serve them.
    this.applications.setDraining(isDraining)
    if (isDraining) this.#locks.cancelAllReservations()
  }
}

function openLauncher(options: RunnerOptions, onChange: () => void): Launcher {
  const { privileged, warn = (message) => process.emitWarning(message) } = options
  if (privileged === undefined) return ownLauncher

  const onOutage = (reason: string): void =>
    warn(
      `This node runs no commands until it reaches the privileged process: ${reason}. See "systemctl status 'quorate-privileged*'"`,
    )
  return new PrivilegedLauncher(privileged, { onChange, onOutage })
}

function timeoutOf({ spec }: RunAttempt): string {
  if (spec.timeout !== undefined) return spec.timeout
  return spec.request === undefined ? defaultTimeout : defaultRequestTimeout
}

function lockBusyResult(nodeid: number): AttemptResult {
  return { ok: false, exitCode: null, message: 'Its lock is busy', awaitsLockOn: nodeid }
}

function errorResult(error: Error): AttemptResult {
  return { ok: false, exitCode: null, message: reasonOf(error), isLost: error instanceof CommandLost }
}

/** Settles like `promise`, or rejects with the signal's reason if the signal fires first. */
function abortable<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  const aborted = new Promise<never>((_, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason))
    signal.throwIfAborted()
  })
  return Promise.race([promise, aborted])
}
