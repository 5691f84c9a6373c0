// Performs the attempts that the group assigns to this node.

import { parseDuration, reasonOf } from '@quorate/client/base'
import { type EffectAttempt, Rejection } from '@quorate/core'
import { Lease } from '@quorate/lease'
import type { HeldLock, HoldLock } from '@quorate/locks'
import { CommandLost, type Launcher, ownLauncher, PrivilegedLauncher } from '@quorate/privileged'
import type { JobsReplica } from '../machine/machine.ts'
import { label, labelsMax } from '../machine/nodes.ts'
import type { AttemptInput, AttemptResult, LockTurn } from '../machine/state.ts'
import { Applications } from './applications.ts'
import { lost, type RunAttempt } from './attempt.ts'
import { describeCause } from './cause.ts'
import { runCommand } from './command.ts'
import { labelSetter } from './labels.ts'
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
  /** Gets the locks that jobs need. Without this function, jobs with a `lock` fail on this node. */
  readonly holdLock?: HoldLock | undefined
  /** Further tags of this node, which come and go. A run that has started continues without its tag. */
  readonly liveTags?: LiveTags | undefined
  /** Returns the URL of the web page, for links in alerts. Default: alerts have no links. */
  readonly pageUrl?: (() => string | null) | undefined
  /** Receives problems that an operator must solve. Default: `process.emitWarning`. */
  readonly warn?: ((message: string) => void) | undefined
}

/**
 * Maximum number of runs that wait for their locks through one node. Each needs a session of the lock
 * service, which by default permits 1,000 for each node. Further runs wait until they can join the queue of
 * their lock.
 */
const lockWaitsMax = 500

/**
 * Runs jobs on this node until the replica is closed. Returns the interface for applications with handlers.
 */
export function runJobs(replica: JobsReplica, options: RunnerOptions = {}): Applications {
  const runner = new Runner(replica, options)
  replica.perform({ attempt: runner.attempt }, { concurrency: runner.places })
  replica.perform({ awaitLock: runner.awaitLock }, { concurrency: lockWaitsMax })
  return runner.applications
}

class Runner {
  readonly applications: Applications
  readonly places: number
  readonly #nodeid: number
  readonly #permissions: Permissions
  readonly #launcher: Launcher
  readonly #reports: Reports
  readonly #locks: RunLocks
  readonly #pageUrl: () => string | null
  #attempts = 0

  constructor(replica: JobsReplica, options: RunnerOptions) {
    this.places = options.concurrency ?? 200
    this.#nodeid = replica.status.self.nodeid
    this.#permissions = new Permissions(this.#nodeid, options)
    this.#reports = new Reports(replica)
    this.#locks = new RunLocks(options.holdLock)
    this.#pageUrl = options.pageUrl ?? (() => null)
    const { permitsCommands, permitsHandlers } = this.#permissions
    const setLabels = labelSetter(replica)
    let handlers: readonly string[] = []
    const ownLabels = (): readonly string[] => this.#permissions.labels(this.#launcher.users)
    // Handlers are cut off only if users were added after the handlers had taken all free labels.
    const announce = (): void =>
      setLabels([...ownLabels(), ...handlers.map(label.handler)].slice(0, labelsMax))
    this.#launcher = permitsCommands ? openLauncher(options, announce) : ownLauncher
    this.applications = new Applications(
      permitsHandlers,
      () => labelsMax - ownLabels().length,
      (connected) => {
        handlers = connected
        announce()
      },
    )
    options.liveTags?.((tags) => {
      this.#permissions.setLiveTags(tags)
      announce()
    })
    announce()
    const drainChanged = (): void => {
      const isDraining = replica.status.drainingUntil !== null
      // Otherwise, runs would wait for this node although their application could work through another one.
      this.applications.setDraining(isDraining)
      if (isDraining) this.#locks.releaseKept()
    }
    // The drain may be part of the stored state.
    drainChanged()
    replica.on('drain', drainChanged)
  }

  readonly awaitLock = async (input: AttemptInput, { signal }: EffectAttempt): Promise<LockTurn> => {
    this.#permissions.check(input.spec, input.target)
    const hasPlace = (): boolean => this.#attempts + this.#locks.keptCount < this.places
    return { keptOn: (await this.#locks.awaitTurn(input, signal, hasPlace)) ? this.#nodeid : null }
  }

  readonly attempt = (input: AttemptInput, effect: EffectAttempt): Promise<AttemptResult> => {
    this.#attempts += 1
    return this.#attempt(input, effect).finally(() => {
      this.#attempts -= 1
    })
  }

  async #attempt(input: AttemptInput, { token, signal, lease }: EffectAttempt): Promise<AttemptResult> {
    const { run, attempt, target } = input
    const spec = this.#permissions.check(input.spec, target)
    let lock: HeldLock | null = null
    try {
      if (spec.lock !== undefined) lock = await this.#locks.take(input, signal)
    } catch (error) {
      // Only a rejection fails the run. Any other error comes from an outage, after which the run can start
      // again.
      if (error instanceof Rejection) throw error
      return lost((error as Error).message)
    }
    if (spec.lock !== undefined && lock === null) {
      return { ok: false, exitCode: null, message: 'Its lock is busy', awaitsLockOn: this.#nodeid }
    }
    try {
      // The group may have assigned the attempt just before the tag went away. Another node can still start
      // it.
      if (!this.#permissions.hasTag(spec)) {
        return lost(`Node ${this.#nodeid} does not have the tag '${spec.tag}'`)
      }
      const begin = (): Promise<void> => orAborted(this.#reports.begin({ run, attempt, token }), signal)
      // An attempt with a handler starts later: when the application asks for its first lease.
      if (spec.handler === undefined) await begin()
      const output = this.#reports.open({ run, token })
      const lockToken = lock?.token ?? null
      const cause = describeCause(input, this.#pageUrl())
      const result = await this.#performInTime(
        { ...input, spec, cause, token, lockToken, lease, lend: lease.lend, output, begin },
        lock,
      )
      output.end()
      // Normally, the result includes the last output. But the group ignores the result of a stopped attempt.
      if (signal.aborted) await this.#reports.flush(output)
      const { text, omitted } = await this.#reports.close(output)
      return { ...result, output: text, omitted }
    } finally {
      lock?.release()
    }
  }

  /** Performs an attempt until its time is over, or its lock is lost. */
  async #performInTime(attempt: RunAttempt, lock: HeldLock | null): Promise<AttemptResult> {
    // Requests have a shorter default, because servers that accept a request and never respond are common.
    const { request, timeout = request === undefined ? '1d' : '5m' } = attempt.spec
    using lease = new Lease({ within: lock === null ? [attempt.lease] : [attempt.lease, lock] })
    const timedOut = new Error(`It took longer than its timeout of ${timeout}`)
    const timer = setTimeout(() => lease.end(timedOut), parseDuration(timeout))
    try {
      const result = await this.#perform({ ...attempt, lease }).catch(failed)
      // If no application has started the run, the attempt counts as lost, not as timed out. So the run can
      // still start.
      if (result.isLost === true || !lease.signal.aborted) return result
      // The timeout counts only if it ended the lease. It may also expire later, while the command is ending.
      const isTimeout = lease.signal.reason === timedOut
      // If the lock was lost, the attempt counts as lost, even if the command ended with exit code 0, as many
      // programs do after SIGTERM. If `attempt.lease` has ended, for example after a stop, the group ignores
      // this result.
      return { ...result, ok: false, message: lease.signal.reason.message, isTimeout, isLost: !isTimeout }
    } finally {
      clearTimeout(timer)
    }
  }

  async #perform(attempt: RunAttempt): Promise<AttemptResult> {
    const { spec } = attempt
    if (spec.command !== undefined) return runCommand(attempt, this.#launcher)
    return spec.request === undefined
      ? this.applications.perform(attempt)
      : sendRequest(attempt, this.#launcher)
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

/** Returns the result after an error. */
const failed = (error: Error): AttemptResult => ({
  ok: false,
  exitCode: null,
  message: reasonOf(error),
  isLost: error instanceof CommandLost,
})

/** Waits for `done` until the signal fires. @throws the signal's reason, when it fires */
function orAborted<T>(done: Promise<T>, signal: AbortSignal): Promise<T> {
  const aborted = new Promise<never>((_, reject) => {
    signal.addEventListener('abort', () => reject(signal.reason))
    signal.throwIfAborted()
  })
  return Promise.race([done, aborted])
}
