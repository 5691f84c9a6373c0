// Drains and resumes nodes (R14.12). The replicated state says which nodes are draining
// (machine/state/nodes.ts), and the worker of each replica acts on that. This file has the calls that start
// and end a drain, and wait for it.

import { inspect } from 'node:util'
import { checkChoice } from '../../check-options.ts'
import { badOption, QuorateError } from '../../errors.ts'
import { type Effects, isReserved } from '../../machine/effects/effects.ts'
import type { DrainEnd, DrainOrder } from '../../machine/state/nodes.ts'
import type { Process } from '../../model/identity.ts'
import type { Clock } from '../../ports/clock.ts'
import { copyOf, givenUp } from '../calls/call-errors.ts'
import {
  type CallOptions,
  checkOnceOptions,
  type OnceOptions,
  onGiveUp,
  throwIfAborted,
} from '../calls/call-options.ts'

/** Options of `replica.admin.resume`. */
export interface ResumeOptions extends OnceOptions {
  /** Id of the node. Default: the node of this replica. */
  readonly nodeid?: number | undefined
}

/** Options of `replica.admin.drain`. */
export interface DrainOptions extends ResumeOptions {
  /**
   * When the drain ends. `'resume'` (the default): when somebody calls `resume`, even if the node restarts
   * meanwhile. `'restart'`: when a replica is opened on this node again. Use it before `close`. It drains
   * only this replica, needs no quorum, and cannot be undone.
   */
  readonly until?: DrainEnd | undefined
  /** Whether the call waits until the node's effects have ended. Default: true. */
  readonly wait?: boolean | undefined
}

/** A node that is draining, or drained: it gets no effects, and does not lead. */
export interface NodeDrain {
  readonly nodeid: number
  /** See {@link DrainOptions.until}. */
  readonly until: DrainEnd
  /** Keys of the effects that the node still performs. */
  readonly effects: readonly string[]
  /** True until the node has handed its leadership over. */
  readonly isLeading: boolean
}

interface DrainsOptions {
  readonly clock: Clock
  effects(): Effects
  self(): Process
  voters(): readonly number[]
  submit(command: '$drain', order: DrainOrder, call: OnceOptions): Promise<unknown>
  /** Called when this replica starts or ceases to drain, or when the end of its drain changes. */
  changed(until: DrainEnd | null): void
  /** Resolves when the effects that this process performs now have ended. */
  finished(): Promise<void>
}

export class Drains {
  /** Whether this process drains because it is about to end. The group may not know that yet. */
  isStopping = false
  readonly #options: DrainsOptions
  /** The end of this replica's drain, as last passed to `changed`. */
  #reported: DrainEnd | null = null
  /** Functions that respond to the callers of `drain` if their wait is over, or if they receive an error. */
  readonly #waiters = new Set<(error?: QuorateError) => void>()
  #ended: QuorateError | null = null

  constructor(options: DrainsOptions) {
    this.#options = options
  }

  /** When the drain of this replica ends; `null` if it is not draining. */
  get until(): DrainEnd | null {
    const { effects, self } = this.#options
    if (this.isStopping) return 'restart'
    return effects().nodes.isDraining(self()) ? 'resume' : null
  }

  /** All nodes that are draining, as far as this replica has applied the log. */
  get all(): readonly NodeDrain[] {
    return this.#options.effects().nodes.nodeids.flatMap((nodeid) => this.#describe(nodeid) ?? [])
  }

  async drain(options: DrainOptions): Promise<void> {
    checkOnceOptions(options, ['nodeid', 'until', 'wait'])
    const { self, finished } = this.#options
    const { nodeid = self().nodeid, until = 'resume', wait = true, ...call } = options
    checkChoice('replica.admin.drain: until', until, ['resume', 'restart'])
    if (typeof wait !== 'boolean') {
      badOption(`replica.admin.drain: wait must be true or false (got ${inspect(wait)})`)
    }
    if (until === 'restart' && nodeid !== self().nodeid) {
      badOption(`replica.admin.drain: only node ${inspect(nodeid)} itself can drain until its restart`)
    }
    this.#checkCall('replica.admin.drain', nodeid, call)
    if (until === 'restart') {
      this.isStopping = true
      this.update()
      return wait ? this.#waitForOwnEffects(finished(), call) : undefined
    }
    const beganMs = this.#options.clock.monotonicMs()
    await this.#options.submit('$drain', { nodeid, isDraining: true }, call)
    const spentMs = this.#options.clock.monotonicMs() - beganMs
    const deadlineMs = call.deadlineMs && Math.max(0, call.deadlineMs - spentMs)
    if (wait) await this.#wait(nodeid, { ...call, deadlineMs }, () => this.#isDrained(nodeid))
  }

  async resume(options: ResumeOptions): Promise<void> {
    checkOnceOptions(options, ['nodeid'])
    const { nodeid = this.#options.self().nodeid, ...call } = options
    this.#checkCall('replica.admin.resume', nodeid, call)
    await this.#options.submit('$drain', { nodeid, isDraining: false }, call)
  }

  /** To be called after entries were applied or a snapshot was restored. */
  update(): void {
    const { until } = this
    if (until !== this.#reported) {
      this.#reported = until
      this.#options.changed(until)
    }
    for (const look of this.#waiters) look()
  }

  /** Rejects the callers of `drain` that still wait. */
  end(reason: QuorateError): void {
    this.#ended = reason
    for (const look of this.#waiters) look(copyOf(reason))
  }

  #checkCall(method: string, nodeid: number, call: CallOptions): void {
    if (this.#ended !== null) throw copyOf(this.#ended, 'unapplied')
    const { effects, voters, self } = this.#options
    const known = [...new Set([...voters(), ...effects().nodes.nodeids, self().nodeid])].sort((a, b) => a - b)
    if (!known.includes(nodeid)) {
      badOption(`${method}: nodeid must be one of the nodes ${known.join(', ')} (got ${inspect(nodeid)})`)
    }
    throwIfAborted(call)
  }

  #describe(nodeid: number): NodeDrain | null {
    const effects = this.#options.effects()
    const until = effects.nodes.drainEnd(nodeid)
    if (until === null) return null
    const performed = effects.performedOn(nodeid)
    const keys = performed.filter(({ name }) => !isReserved(name)).map(({ key }) => key)
    return { nodeid, until, effects: keys, isLeading: keys.length < performed.length }
  }

  /** @throws {QuorateError} `Aborted`: the node is no longer draining */
  #isDrained(nodeid: number): boolean {
    const drain = this.#describe(nodeid)
    if (drain === null) throw new QuorateError('Aborted', `Node ${nodeid} was resumed before it was drained`)
    return drain.effects.length === 0 && !drain.isLeading
  }

  /** The replicated state cannot tell when they have ended, because it does not change without a quorum. */
  #waitForOwnEffects(finished: Promise<void>, call: CallOptions): Promise<void> {
    let isOver = false
    void finished.then(() => {
      isOver = true
      this.update()
    })
    return this.#wait(this.#options.self().nodeid, call, () => isOver)
  }

  #wait(nodeid: number, call: CallOptions, isOver: () => boolean): Promise<void> {
    const when = `before node ${nodeid} was drained. The drain continues`
    return new Promise((resolve, reject) => {
      if (call.signal?.aborted) throw givenUp('Aborted', call.signal.reason, when)
      const look = (error?: QuorateError): void => {
        try {
          if (error !== undefined) throw error
          if (!isOver()) return
          resolve()
        } catch (failure) {
          reject(failure)
        }
        disarm()
        this.#waiters.delete(look)
      }
      const disarm = onGiveUp(this.#options.clock, call, (reason, cause) =>
        look(givenUp(reason, cause, when)),
      )
      this.#waiters.add(look)
      look(this.#ended === null ? undefined : copyOf(this.#ended))
    })
  }
}
