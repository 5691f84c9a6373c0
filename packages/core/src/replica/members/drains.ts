// Implements `replica.admin.drain` and `resume` (R14.12). A draining node gets no new effects and gives up
// the leadership, and it is drained once its remaining effects have finished. There are two kinds of drain:
//
// - A drain until `resume` is a command to the group, and can name any node.
// - A drain until `restart` is this process's own decision, so it works even without a quorum.
//
// This file only starts drains and waits for them. The replicated state tracks which nodes are draining
// (machine/state/nodes.ts), and each replica's effect worker acts on that.

import { inspect } from 'node:util'
import { checkChoice } from '../../check-options.ts'
import { badOption, QuorateError } from '../../errors.ts'
import { type Effects, isReserved } from '../../machine/effects/effects.ts'
import type { DrainEnd, DrainRequest } from '../../machine/state/nodes.ts'
import type { Process } from '../../model/identity.ts'
import type { Clock } from '../../ports/clock.ts'
import { callCancelled, copyError } from '../calls/call-errors.ts'
import {
  type CallOptions,
  checkOnceOptions,
  type OnceOptions,
  onCancel,
  remainingDeadlineMs,
  throwIfAborted,
} from '../calls/call-options.ts'

/** Options of `replica.admin.resume`. */
export interface ResumeOptions extends OnceOptions {
  /** The node's id. Default: this replica's node. */
  readonly nodeid?: number | undefined
}

/** Options of `replica.admin.drain`. */
export interface DrainOptions extends ResumeOptions {
  /**
   * How long the drain lasts.
   *
   * - `'resume'` (the default): until somebody calls `resume`, even if the node restarts in the meantime.
   * - `'restart'`: until a replica is opened on this node again. Use this before `close`. It drains only this
   *   replica, needs no quorum, and cannot be undone.
   */
  readonly until?: DrainEnd | undefined

  /** Whether the call waits for the node's effects to finish. Default: true. */
  readonly wait?: boolean | undefined
}

/** A node that is draining or drained, and therefore gets neither new effects nor the leadership. */
export interface NodeDrain {
  readonly nodeid: number

  /** See {@link DrainOptions.until}. */
  readonly until: DrainEnd

  /** Keys of the effects that the node is still performing. */
  readonly effects: readonly string[]

  /** True until the node has handed over the leadership. */
  readonly isLeading: boolean
}

interface DrainsOptions {
  readonly clock: Clock
  effects(): Effects
  self(): Process
  voters(): readonly number[]
  submit(command: '$drain', request: DrainRequest, call: OnceOptions): Promise<unknown>

  /** Called when this replica starts or stops draining, or when the kind of its drain changes. */
  onChange(until: DrainEnd | null): void

  /** Resolves when the effects that this process is currently performing have finished. */
  waitForAttempts(): Promise<void>
}

type DrainProgress = 'draining' | 'drained' | 'resumed'

/** A caller of `drain` that is waiting for a node to be drained. */
interface Waiter {
  readonly nodeid: number
  progress(): DrainProgress

  /** Removes the waiter and resolves its promise, or rejects it if an error is given. */
  settle(error?: QuorateError): void
}

export class Drains {
  /** True if this process is draining because it is about to exit. The group may not know that yet. */
  isStopping = false

  readonly #options: DrainsOptions
  readonly #waiters = new Set<Waiter>()
  #reportedUntil: DrainEnd | null = null
  #closeReason: QuorateError | null = null

  constructor(options: DrainsOptions) {
    this.#options = options
  }

  /** How long this replica's drain lasts; `null` if it is not draining. */
  get until(): DrainEnd | null {
    if (this.isStopping) return 'restart'

    const { effects, self } = this.#options
    return effects().nodes.isDraining(self()) ? 'resume' : null
  }

  /** All draining nodes, according to the state that this replica has applied. */
  get all(): readonly NodeDrain[] {
    const { nodeids } = this.#options.effects().nodes
    return nodeids.map((nodeid) => this.#findDrain(nodeid)).filter((drain) => drain !== null)
  }

  async drain(options: DrainOptions): Promise<void> {
    const { clock, self, submit } = this.#options

    checkOnceOptions(options, ['nodeid', 'until', 'wait'])
    const { nodeid = self().nodeid, until = 'resume', wait = true, ...call } = options
    this.#checkDrainOptions({ nodeid, until, wait })
    this.#checkCall('replica.admin.drain', nodeid, call)

    if (until === 'restart') {
      this.isStopping = true
      this.update()
      return wait ? this.#waitForLocalEffects(call) : undefined
    }

    const startMs = clock.monotonicMs()
    await submit('$drain', { nodeid, isDraining: true }, call)
    if (!wait) return

    const deadlineMs = remainingDeadlineMs(clock, call, startMs)
    await this.#waitUntilDrained(nodeid, { ...call, deadlineMs }, () => this.#replicatedProgress(nodeid))
  }

  async resume(options: ResumeOptions): Promise<void> {
    checkOnceOptions(options, ['nodeid'])
    const { nodeid = this.#options.self().nodeid, ...call } = options
    this.#checkCall('replica.admin.resume', nodeid, call)

    await this.#options.submit('$drain', { nodeid, isDraining: false }, call)
  }

  /** Call this whenever the replicated state has changed. */
  update(): void {
    const { until } = this
    if (until !== this.#reportedUntil) {
      this.#reportedUntil = until
      this.#options.onChange(until)
    }

    for (const waiter of this.#waiters) this.#settleIfDone(waiter)
  }

  /** Rejects all waiting and future calls. */
  close(reason: QuorateError): void {
    this.#closeReason = reason
    for (const waiter of this.#waiters) waiter.settle(copyError(reason))
  }

  #checkDrainOptions({ nodeid, until, wait }: { nodeid: number; until: DrainEnd; wait: boolean }): void {
    checkChoice('replica.admin.drain: until', until, ['resume', 'restart'])

    if (typeof wait !== 'boolean') {
      badOption(`replica.admin.drain: wait must be true or false (got ${inspect(wait)})`)
    }
    if (until === 'restart' && nodeid !== this.#options.self().nodeid) {
      badOption(`replica.admin.drain: only node ${inspect(nodeid)} itself can drain until its restart`)
    }
  }

  #checkCall(method: string, nodeid: number, call: CallOptions): void {
    if (this.#closeReason !== null) throw copyError(this.#closeReason, 'unapplied')

    const { effects, voters, self } = this.#options
    const knownNodes = new Set([...voters(), ...effects().nodes.nodeids, self().nodeid])
    if (!knownNodes.has(nodeid)) {
      const choices = [...knownNodes].sort((a, b) => a - b).join(', ')
      badOption(`${method}: nodeid must be one of the nodes ${choices} (got ${inspect(nodeid)})`)
    }

    throwIfAborted(call)
  }

  #findDrain(nodeid: number): NodeDrain | null {
    const effects = this.#options.effects()
    const until = effects.nodes.drainEnd(nodeid)
    if (until === null) return null

    // Leadership is the only effect with a reserved name.
    const running = effects.performedOn(nodeid)
    const isLeading = running.some(({ name }) => isReserved(name))
    const keys = running.filter(({ name }) => !isReserved(name)).map(({ key }) => key)

    return { nodeid, until, effects: keys, isLeading }
  }

  #replicatedProgress(nodeid: number): DrainProgress {
    const drain = this.#findDrain(nodeid)
    if (drain === null) return 'resumed'

    return drain.effects.length > 0 || drain.isLeading ? 'draining' : 'drained'
  }

  /** Asks the local worker rather than the replicated state, which does not change without a quorum. */
  #waitForLocalEffects(call: CallOptions): Promise<void> {
    let progress: DrainProgress = 'draining'
    void this.#options.waitForAttempts().then(() => {
      progress = 'drained'
      this.update()
    })

    return this.#waitUntilDrained(this.#options.self().nodeid, call, () => progress)
  }

  #waitUntilDrained(nodeid: number, call: CallOptions, progress: () => DrainProgress): Promise<void> {
    const when = `before node ${nodeid} was drained. The drain continues`

    return new Promise((resolve, reject) => {
      // `onCancel` would miss a signal that has already fired.
      if (call.signal?.aborted) throw callCancelled('Aborted', call.signal.reason, when)

      const waiter: Waiter = {
        nodeid,
        progress,
        settle: (error) => {
          disarm()
          this.#waiters.delete(waiter)

          if (error === undefined) resolve()
          else reject(error)
        },
      }
      const disarm = onCancel(this.#options.clock, call, (reason, cause) => {
        waiter.settle(callCancelled(reason, cause, when))
      })

      this.#waiters.add(waiter)
      this.#settleIfDone(waiter)
    })
  }

  #settleIfDone(waiter: Waiter): void {
    if (this.#closeReason !== null) {
      waiter.settle(copyError(this.#closeReason))
      return
    }

    const progress = waiter.progress()
    if (progress === 'drained') {
      waiter.settle()
    } else if (progress === 'resumed') {
      waiter.settle(new QuorateError('Aborted', `Node ${waiter.nodeid} was resumed before it was drained`))
    }
  }
}
