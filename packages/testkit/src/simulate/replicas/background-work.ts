// Drives everything that a user's machine does without a client: its effects, the commands that their handlers
// send, and its distant timers. A run has background work only if `simulate` was given `perform` or `check`.
//
// The work pauses while the group recovers from the faults, so that it cannot keep the replicas from
// converging. It then continues, with the clocks leaping ahead, until everything has settled.

import { listEffects, listTimers } from '@quorate/core/internal/simulation'
import { postponementMsMax, type Stop, Stops } from '../stops.ts'
import type { Random } from '../world/random.ts'
import type { AnyHandlers } from './clients.ts'
import type { Group } from './group.ts'
import type { Replica } from './replica.ts'
import { SimulatedWorkers } from './simulated-workers.ts'

/** The budget for settling, which costs up to about a second of CPU time. */
export const settleStepsMax = 40_000

/** A command that a handler has sent. Like a webhook, it is repeated until it gets a response. */
interface Reply {
  readonly name: string
  readonly input: unknown

  /** While the world is busy, it arrives in one of this many steps. */
  readonly pace: number

  /** The replica that has it now, if any. */
  sentTo: Replica | null
}

type SubmitReply = (replica: Replica, name: string, input: unknown, onResponse: () => void) => void

const replyPaces = [1, 10, 100]

export class BackgroundWork {
  readonly workers: SimulatedWorkers

  readonly #group: Group
  readonly #submitReply: SubmitReply
  readonly #replies = new Set<Reply>()

  /** `null` until the group has recovered. */
  #stops: Stops | null = null

  #currentStop: (Stop & { readonly giveUpMs: number }) | null = null
  #settleSteps = 0

  constructor(group: Group, handlers: AnyHandlers, submitReply: SubmitReply) {
    this.#group = group
    this.#submitReply = submitReply
    this.workers = new SimulatedWorkers(group, handlers, (name, input) => {
      this.#replies.add({ name, input, pace: this.#random.pick(replyPaces), sentTo: null })
    })
  }

  /** After `settle` has returned true, describes the work that was left; `null` if there was none. */
  get unfinished(): string | null {
    if (this.#settleSteps > settleStepsMax) return `the work had not settled after ${settleStepsMax} steps`
    return this.#stops?.abandoned ?? null
  }

  /** Lets the workers act, and delivers their replies. Returns whether any of that is unfinished. */
  act(): boolean {
    let isBusy = false

    for (const replica of this.#listResponsive()) {
      if (this.workers.act(replica, this.#random)) isBusy = true
    }
    for (const reply of this.#replies) this.#deliver(reply)

    return isBusy || this.#replies.size > 0
  }

  /** Call this after each step once the group has recovered. Returns true when nothing is left to wait for. */
  settle(): boolean {
    this.#settleSteps += 1
    if (this.#settleSteps > settleStepsMax) return true

    const isBusy = this.act()
    const [replica] = this.#group.listReplicas() as [Replica]
    if (isBusy || !this.#isAtRest(replica)) return false

    return this.#passTime(replica)
  }

  get #random(): Random {
    return this.#group.world.environment.random
  }

  #listResponsive(): Replica[] {
    const { world } = this.#group
    return this.#group
      .listReplicas()
      .filter(({ nodeid, isStarted }) => isStarted && world.isResponsive(nodeid))
  }

  #deliver(reply: Reply): void {
    const { world, replicas, builds } = this.#group
    const { sentTo } = reply

    // A replica without open requests has lost the reply's session, or has rejected it for its version.
    const isAlive =
      sentTo !== null && replicas.get(sentTo.nodeid) === sentTo && world.isRunning(sentTo.nodeid)
    if (isAlive && sentTo.openRequestCount > 0) return
    if (!this.#random.oneIn(world.isAtRest ? 2 : reply.pace)) return

    const upgraded = this.#listResponsive().filter(
      ({ nodeid }) => builds.installedOn(nodeid) === builds.newest,
    )
    reply.sentTo = this.#random.pick(upgraded) ?? null
    if (reply.sentTo === null) return

    this.#submitReply(reply.sentTo, reply.name, reply.input, () => this.#replies.delete(reply))
    reply.sentTo.settle()
  }

  /** An effect that is assigned to a dead process counts as running, until its lease expires. */
  #isAtRest({ loop: { replicated } }: Replica): boolean {
    const isInSync = ({ loop, state }: Replica): boolean =>
      loop.replicated.index === replicated.index && state.log.last === replicated.index

    return (
      this.#group.world.isAtRest &&
      this.#group.listReplicas().every(isInSync) &&
      [...replicated.effects.values()].every(({ worker }) => worker === null)
    )
  }

  /** Leaps to the next deadline, or lets the current one pass. Returns true if none is left. */
  #passTime(replica: Replica): boolean {
    const { replicated } = replica.loop
    const nowMs = replica.timeOfDayMs

    // A timer has fired once an entry has a later time, and a cancelled one causes no entry.
    const stop = this.#currentStop
    const entryMs = replicated.timeMs + replicated.timeOfDayOffsetMs
    if (stop !== null && entryMs < stop.dueMs && nowMs < stop.giveUpMs) return false

    const offered = listEffects(replicated, '').filter(({ call }) => replicated.effects.isOffered(call.name))
    this.#stops ??= new Stops(nowMs)
    const next = this.#stops.next(listTimers(replicated, ''), offered, nowMs)
    if (next === undefined) return true

    this.#group.world.environment.nowUs += Math.floor(next.leapMs * 1000)
    this.#currentStop = { ...next, giveUpMs: Math.max(next.dueMs, nowMs) + postponementMsMax }
    return false
  }
}
