// The time phase checks that leases expire on time (I10) and that the time of day stays accurate (I11).
//
// The faulty phase cannot test these guarantees, because they assume that most clocks are correct, and
// because a violation can take days to show. The time phase therefore takes over the recovered group,
// corrects all clocks, and plays one scripted scenario with random parameters. At most one node, the culprit,
// gets a bad clock. The world still chooses the order of all steps.

import type { NodeClock } from '../world/clock.ts'
import type { Random } from '../world/random.ts'
import type { ReplicaEventKind } from './event-kinds.ts'
import type { Group } from './group.ts'
import { Leases } from './invariants/leases.ts'
import type { Replica } from './replica.ts'
import { Violation } from './violation.ts'

/** A coroutine in which each `yield` lets the world play one step. */
type Script = Generator<void, void, void>

interface Scenario {
  readonly kind: ReplicaEventKind
  readonly play: () => Script
}

/**
 * The `long` lease must survive the whole phase, `renewed` must survive while its holder renews it, and
 * `abandoned` must expire on time. The `busy` lease only generates traffic.
 */
type LeaseKey = 'long' | 'renewed' | 'abandoned' | 'busy'

const minuteMs = 60_000
const hourMs = 60 * minuteMs
const dayMs = 24 * hourMs
const yearMs = 365 * dayMs
const unlimited = Number.POSITIVE_INFINITY

/** Two estimates of cluster time can differ by this much without being noticed (R11.13). */
const skewMs = 1000

/** A lease expires this long after its due time (R11.15). */
const leaseMarginMs = 500

/** One fast clock can advance cluster time by this much (R11.9). */
const leapMs = 5000

/** An expiry may be late by the time needed for a TICK, its commit, and perhaps a round. */
const expiryDelayMs = 2500

/** A jump in cluster time looks like a stall, so a lease that it cuts short may take this long to expire. */
const stallGraceMs = 33_000

// The pace of the scripts.
const shortTtlMs = 10_000
const renewIntervalMs = shortTtlMs / 3
const trafficIntervalMs = 400
const clockCorrectionMs = 1100
const isolationMs = 2000
const settleMs = 300

// The faults from which the scenarios choose.
const slightDriftRates = [0.9995, 0.9999, 0.99995, 1.0001, 1.0005]
const strongDriftRates = [0.92, 1.08]
const wallErrorsMs = [-yearMs, -hourMs, hourMs, 30 * dayMs, yearMs]
const diskSyncsMs = [700, 1600, 5000]
const diskHangsMs = [8000, 20_000]

/** How often the culprit or a lease holder is drawn from all nodes instead of the usual candidates. */
const anyNodeOneIn = 4

export class TimePhase {
  readonly #group: Group
  readonly #random: Random
  readonly #leases = new Leases()
  readonly #script = this.#play()

  /** The culprit's node id. Stays `null` if there is a single voter, whose clock would be a majority. */
  #culprit: number | null = null

  /** How far the group's time of day may currently deviate from the true time. */
  #tolerance = { behindMs: unlimited, aheadMs: unlimited }

  constructor(group: Group, random: Random) {
    this.#group = group
    this.#random = random
  }

  /**
   * Resumes the script after a step of the world, and returns whether the phase is over.
   *
   * @throws {Violation} if a lease is overdue
   */
  advance(): boolean {
    this.#leases.checkOverdue(this.#nowMs)
    return this.#script.next().done === true
  }

  onLeaseExpired(key: string): void {
    this.#leases.onExpired(key, this.#nowMs)
  }

  *#play(): Script {
    yield* this.#correctClocks()
    this.#tolerance = { behindMs: skewMs, aheadMs: skewMs }

    if (this.#voters.length > 1) {
      const candidates = this.#random.oneIn(anyNodeOneIn) ? this.#nodes : this.#voters
      this.#culprit = this.#random.pick(candidates)
    }

    const scenario = this.#random.pick(this.#listScenarios())
    this.#group.census.count(scenario.kind)
    this.#group.world.environment.log(() => `${scenario.kind}; culprit: ${this.#culprit}`)
    yield* scenario.play()
  }

  *#correctClocks(): Script {
    for (const nodeid of this.#nodes) this.#group.world.hardwareOf(nodeid).clock.correctWall()
    yield* this.#wait(clockCorrectionMs)

    // Cause a new view, which measures every clock, even if its voter has used up its CLOCK entries.
    yield* this.#isolate(this.#drawNode(), 0)
    yield* this.#heal()
    yield* this.#skipTime(minuteMs)
  }

  // Scenarios

  #listScenarios(): Scenario[] {
    const scenarios: Scenario[] = [
      { kind: 'time: a clock drifts in an idle group', play: () => this.#driftWhileIdle() },
      { kind: 'time: the clock of the only writer drifts', play: () => this.#driftWhileWriting() },
      { kind: 'time: a clock leaps, and a node is lost', play: () => this.#leapAndLoseNode() },
      { kind: 'time: a wall clock is wrong, and the voters change', play: () => this.#removeVoter() },
    ]

    if (this.#group.setting.disks) {
      scenarios.push(
        { kind: 'time: a wall clock is wrong, and all nodes restart', play: () => this.#restartAllNodes() },
        { kind: 'time: all disks are slow', play: () => this.#slowDownDisks() },
        { kind: 'time: disks hang', play: () => this.#hangDisks() },
      )
    }
    return scenarios
  }

  *#driftWhileIdle(): Script {
    const rate = this.#startDrift(slightDriftRates)
    yield* this.#skipTime(this.#random.pick([8 * hourMs, dayMs, 30 * dayMs]))
    yield* this.#abandonLease(rate)
  }

  *#driftWhileWriting(): Script {
    const writeCount = 10
    const writeIntervalMs = 3000
    const rate = this.#startDrift(strongDriftRates)

    for (let count = 0; count < writeCount; count++) {
      yield* this.#requestLease(this.#culpritOrFirstNode, 'busy', dayMs)
      yield* this.#skipTime(writeIntervalMs)
    }

    yield* this.#abandonLease(rate)
  }

  *#leapAndLoseNode(): Script {
    yield* this.#acquireLongLease(hourMs)
    this.#culpritClock?.leap(this.#random.pick([2 * hourMs, yearMs]))

    yield* this.#isolate(this.#drawNode(), isolationMs)
    yield* this.#heal()
    yield* this.#wait(stallGraceMs)
  }

  *#removeVoter(): Script {
    const pauseMsMax = 2000
    this.#culpritClock?.jump(this.#random.pick(wallErrorsMs))
    yield* this.#wait(this.#random.below(pauseMsMax))

    const from = this.#voters
    const removed = this.#random.pick(from)
    const to = from.filter((nodeid) => nodeid !== removed)
    const keepsCorrectClock = to.some((nodeid) => nodeid !== this.#culprit)

    if (this.#group.setting.voters.policy === 'majority' && keepsCorrectClock) {
      const replica = this.#replicaOf(this.#random.pick(from))
      replica.loop.input({ type: 'change', change: { from, to } })
      replica.settle()
      while (this.#voters.includes(removed)) yield
    }

    yield* this.#heal()
  }

  *#restartAllNodes(): Script {
    yield* this.#acquireLongLease(dayMs)

    // One voter misses the last epoch before the outage.
    yield* this.#isolate(this.#random.pick(this.#voters), isolationMs)
    yield* this.#skipTime(hourMs)
    for (const nodeid of this.#nodes) this.#group.world.injectFault('powerLoss', nodeid)

    const errorMs = this.#random.pick(wallErrorsMs)
    this.#culpritClock?.jump(errorMs)

    // If every quorum includes the clock that is behind, none can confirm that the hour has passed (R11.8).
    if (errorMs < 0 && this.#voters.length === 2) this.#tolerance.behindMs = 2 * hourMs

    // One voter comes back late.
    yield* this.#isolate(this.#random.pick(this.#voters), isolationMs)
    yield* this.#heal()
    yield* this.#wait(stallGraceMs)
  }

  *#slowDownDisks(): Script {
    const syncMs = this.#random.pick(diskSyncsMs)

    // R11.12 allows two commits for each watched second, and three more. A commit may have to wait for the
    // previous sync.
    const allowedDelayMs = (shortTtlMs / 1000 + 3) * 2 * syncMs
    const dueMs = this.#nowMs + shortTtlMs
    this.#leases.expectExpiry('abandoned', {
      earliestMs: dueMs,
      latestMs: dueMs + leaseMarginMs + allowedDelayMs,
    })
    yield* this.#requestLease(this.#drawNode(), 'abandoned', shortTtlMs)

    const traffic = this.#random.oneIn(2) ? this.#generateTraffic() : null
    while (this.#leases.isHeld('abandoned')) {
      for (const nodeid of this.#nodes) {
        if (this.#group.world.hardwareOf(nodeid).disk?.isIdle) this.#stallDisk(nodeid, syncMs)
      }
      traffic?.next()
      yield
    }
  }

  *#hangDisks(): Script {
    const holder = this.#drawNode()
    const hangMs = this.#random.pick(diskHangsMs)
    const endMs = this.#nowMs + hangMs + shortTtlMs / 2

    this.#leases.expectExpiry('renewed', { earliestMs: endMs, latestMs: unlimited })
    yield* this.#requestLease(holder, 'renewed', shortTtlMs)

    const victims = this.#voters.length > 1 ? this.#voters.slice(1) : this.#voters
    for (const nodeid of victims) this.#stallDisk(nodeid, hangMs)

    const clients = [this.#keepRenewing(holder), this.#generateTraffic()]
    while (this.#nowMs < endMs) {
      for (const client of clients) client.next()
      yield
    }
  }

  // Clients

  *#acquireLongLease(ttlMs: number): Script {
    this.#leases.expectExpiry('long', { earliestMs: this.#nowMs + ttlMs - leapMs, latestMs: unlimited })
    yield* this.#requestLease(this.#drawNode(), 'long', ttlMs)
  }

  /** Acquires a lease and waits for it to expire, while the culprit's clock runs at `rate` (R11.7). */
  *#abandonLease(rate: number): Script {
    const shortestMs = rate > 1 ? shortTtlMs / rate - leapMs : shortTtlMs - skewMs + leaseMarginMs
    const longestMs = (shortTtlMs + leaseMarginMs) / Math.min(1, rate)
    this.#leases.expectExpiry('abandoned', {
      earliestMs: this.#nowMs + shortestMs,
      latestMs: this.#nowMs + longestMs + expiryDelayMs,
    })

    const holder = this.#random.oneIn(anyNodeOneIn) ? this.#drawNode() : this.#culpritOrFirstNode
    yield* this.#requestLease(holder, 'abandoned', shortTtlMs)
    yield* this.#requestLease(this.#drawNode(), 'busy', dayMs)

    while (this.#leases.isHeld('abandoned')) yield
  }

  *#keepRenewing(nodeid: number): Script {
    for (;;) {
      const nextRenewalMs = this.#nowMs + renewIntervalMs
      yield* this.#requestLease(nodeid, 'renewed', shortTtlMs)
      while (this.#nowMs < nextRenewalMs) yield
    }
  }

  *#generateTraffic(): Script {
    for (;;) {
      // Running the script only up to its first `yield` submits the command without waiting for the response.
      this.#requestLease(this.#drawNode(), 'busy', dayMs).next()
      yield* this.#wait(trafficIntervalMs)
    }
  }

  /**
   * Acquires or renews a lease, and checks the time of day that the command saw. Retries if the outcome is
   * unknown.
   */
  *#requestLease(nodeid: number, key: LeaseKey, ttlMs: number): Script {
    const { clock } = this.#group.world.hardwareOf(nodeid)
    const replica = this.#replicaOf(nodeid)
    const submittedMs = clock.trueWallMs()

    let outcome: string | undefined
    replica.submit('lease', [{ input: { key, ttlMs } }], (response) => {
      outcome = response.type
      if (response.type === 'result') {
        this.#checkTimeOfDay(response.result as number, submittedMs, clock.trueWallMs())
      }
    })
    replica.settle()

    while (outcome === undefined) yield
    if (outcome === 'unknown') yield* this.#requestLease(nodeid, key, ttlMs)
  }

  #checkTimeOfDay(observedMs: number, submittedMs: number, respondedMs: number): void {
    const { behindMs, aheadMs } = this.#tolerance
    if (observedMs < submittedMs - behindMs || observedMs > respondedMs + aheadMs) {
      throw new Violation(
        'I11',
        `one wrong clock has moved the time of day by ${observedMs - respondedMs} ms`,
      )
    }
  }

  // Controlling the world

  /** Makes the culprit's clock run at one of these rates, and returns the chosen rate. */
  #startDrift(rates: readonly number[]): number {
    const rate = this.#random.pick(rates)
    this.#culpritClock?.drift(rate)

    // I11 covers only jumps. In between, the time of day advances with cluster time, which may follow the
    // drifting clock (R11.7).
    this.#tolerance = { behindMs: unlimited, aheadMs: unlimited }
    return rate
  }

  #stallDisk(nodeid: number, durationMs: number): void {
    const { disk } = this.#group.world.hardwareOf(nodeid)
    if (disk !== null) disk.slowUntilUs = Math.round((this.#nowMs + durationMs) * 1000)
  }

  /** Cuts a node off until `#heal`. Returns once the node has been alone in its ring for `waitMs`. */
  *#isolate(nodeid: number, waitMs: number): Script {
    const { world } = this.#group
    world.isolate(nodeid)

    while (world.ringOf(nodeid).length > 1) yield
    yield* this.#wait(waitMs)
  }

  /** Reconnects all nodes, and waits until all replicas are active and a command has been committed. */
  *#heal(): Script {
    const { world } = this.#group
    world.injectFault('heal', 1)

    while (!world.isAtRest || this.#group.listReplicas().some(({ state }) => !state.active)) yield
    yield* this.#requestLease(this.#drawNode(), 'busy', yearMs)
  }

  /** Skips a long idle period in a single step, after which each replica reads its wall clock. */
  *#skipTime(durationMs: number): Script {
    yield* this.#wait(settleMs)
    this.#group.world.environment.nowUs += durationMs * 1000
    yield* this.#wait(settleMs)
  }

  *#wait(durationMs: number): Script {
    const untilMs = this.#nowMs + durationMs
    while (this.#nowMs < untilMs) yield
  }

  #drawNode(): number {
    return this.#random.pick(this.#nodes)
  }

  get #nowMs(): number {
    return this.#group.world.environment.nowMs
  }

  get #nodes(): number[] {
    return [...this.#group.replicas.keys()]
  }

  get #voters(): readonly number[] {
    return this.#replicaOf(1).state.voters.nodeids
  }

  get #culpritOrFirstNode(): number {
    return this.#culprit ?? 1
  }

  get #culpritClock(): NodeClock | null {
    return this.#culprit === null ? null : this.#group.world.hardwareOf(this.#culprit).clock
  }

  #replicaOf(nodeid: number): Replica {
    return this.#group.replicas.get(nodeid) as Replica
  }
}
