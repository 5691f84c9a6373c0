// The halt phase makes the replicas' states differ, and checks that the group halts and later resumes (R13.9).
//
// The faulty phase cannot do this, because its other checks rely on equal states (I3). The halt phase
// therefore takes over the recovered group, and submits a command that gives every replica another state. The
// command also sets a timer that makes the states equal again. A halted group fires no timers, so the states
// agree only once the script causes a new view, whose entry fires it. Some runs restart a replica during
// the halt. Clients make requests throughout, and invariants/halts.ts checks each step.

import type { Random } from '../world/random.ts'
import type { Group } from './group.ts'
import type { SubmitResult } from './open-requests.ts'
import type { Replica } from './replica.ts'
import { isSkewed } from './skew.ts'
import { Violation } from './violation.ts'

/** A coroutine in which each `yield` lets the world play one step. */
type Script = Generator<void, void, void>

/** The states differ at least this long, which leaves the replicas time to compare them. */
const differMs = 6000

/** The group stays halted this long after the timer is due. */
const overdueMs = 1500

/** The first requests come every few steps, so that some are open when the halt starts. */
const burst = { requests: 40, oneInSteps: 12 }

/** Later requests come at this interval, because a busy world needs too many steps to let time pass. */
const requestIntervalMs = 250

export class HaltPhase {
  readonly #group: Group
  readonly #random: Random
  readonly #script = this.#play()
  #requestCount = 0
  #nextRequestMs = 0
  #hasLeaseExpired = false

  constructor(group: Group, random: Random) {
    this.#group = group
    this.#random = random
  }

  /** Resumes the script after a step of the world, and returns whether the phase is over. */
  advance(): boolean {
    return this.#script.next().done === true
  }

  onLeaseExpired(): void {
    this.#hasLeaseExpired = true
  }

  *#play(): Script {
    const { invariants, census } = this.#group

    // A single voter is its own majority.
    if (this.#drawReplica().state.voters.nodeids.length === 1) return

    invariants.mayStatesDiffer = true
    census.count('states made to differ')
    yield* this.#submitUntilConfirmed('differ', differMs)
    const dueMs = this.#nowMs + differMs

    // The replicas notice the difference either at a VIEW entry, or at the first entry of a second.
    if (this.#random.oneIn(2)) this.#causeView()
    while (!this.#replicas.every((replica) => this.#isHalted(replica))) {
      if (this.#nowMs > dueMs) throw new Violation('R13.9', 'not all replicas noticed that the states differ')
      yield* this.#stepWithClients()
    }

    if (this.#group.setting.disks && this.#random.oneIn(2)) yield* this.#restartReplica()

    while (this.#nowMs < dueMs + overdueMs) yield* this.#stepWithClients()

    // If the halt does not end, the run exceeds its steps (I7).
    this.#causeView()
    while (
      this.#replicas.some((replica) => this.#isHalted(replica) || isSkewed(replica.loop.replicated.state))
    ) {
      yield* this.#stepWithClients()
    }
    census.count('halt ended')

    yield* this.#checkTimersFire()
  }

  /** Crashes a replica once its halt is on disk, and expects the next process to be halted too (R13.11). */
  *#restartReplica(): Script {
    const { world, replicas, invariants, census } = this.#group
    while (!world.isAtRest) yield

    const crashed = this.#drawReplica()
    if (!this.#isHalted(crashed)) return

    world.injectFault('crash', crashed.nodeid)
    while (replicas.get(crashed.nodeid) === crashed) yield

    // A crash can also destroy the disk, and the halt with it.
    const { state } = replicas.get(crashed.nodeid) as Replica
    if (state.storeId !== crashed.state.storeId) return

    invariants.halts.onRestarted(state)
    census.count('halt: replica restarted')
  }

  *#checkTimersFire(): Script {
    yield* this.#submitUntilConfirmed('lease', { key: 'after the halt', ttlMs: 100 })
    while (!this.#hasLeaseExpired) yield
  }

  *#submitUntilConfirmed(name: string, input: unknown): Script {
    for (;;) {
      const replica = this.#drawReplica()
      let outcome: SubmitResult['type'] | undefined
      replica.submit(name, [{ input }], ({ type }) => {
        outcome = type
      })
      replica.settle()

      while (outcome === undefined) yield
      if (outcome === 'result') return
    }
  }

  *#stepWithClients(): Script {
    const replica = this.#drawReplica()
    const hasCapacity = replica.isStarted && replica.openRequestCount < this.#group.setting.waitingMax

    const isBursting = this.#requestCount < burst.requests
    const isDue = isBursting ? this.#random.oneIn(burst.oneInSteps) : this.#nowMs >= this.#nextRequestMs

    if (hasCapacity && isDue) {
      this.#requestCount += 1
      this.#nextRequestMs = this.#nowMs + requestIntervalMs

      if (this.#random.oneIn(2)) this.#write(replica)
      else this.#read(replica)
      replica.settle()
    }
    yield
  }

  #write(replica: Replica): void {
    const { invariants, census } = this.#group

    // The sign keeps these writes apart from those that the same process numbered earlier in the run.
    const id = { origin: -replica.state.self.incarnation, place: this.#requestCount }

    replica.submit('write', [{ input: id }], ({ type }) => {
      if (type === 'result') invariants.halts.check(replica.nodeid, replica.state, 'confirms a command')
      if (type === 'unsent') census.count('halt: command rejected')
      if (type === 'unknown' && this.#isHalted(replica)) census.count('halt: command in flight abandoned')
    })
  }

  #read(replica: Replica): void {
    const { census } = this.#group
    replica.read(
      () => census.count('read confirmed'),
      () => census.count('halt: read rejected'),
    )
  }

  #causeView(): void {
    this.#group.world.injectFault('ringAlone', this.#drawReplica().nodeid)
  }

  #isHalted({ state }: Replica): boolean {
    return this.#group.invariants.halts.isHalted(state)
  }

  #drawReplica(): Replica {
    return this.#random.pick(this.#replicas)
  }

  get #replicas(): Replica[] {
    return this.#group.listReplicas()
  }

  get #nowMs(): number {
    return this.#group.world.environment.nowMs
  }
}
