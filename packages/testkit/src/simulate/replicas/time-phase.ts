// The time phase of a run checks leases (I10) and the time of day (I11). These promises need a majority of
// right clocks, and take days to break. The faulty phase has neither. So this phase takes over the recovered
// group, corrects all clocks, and plays one situation with random nodes and numbers. The world still chooses
// the order of all steps.

import type { Random } from '../world/random.ts'
import type { Group } from './group.ts'
import { Leases } from './invariants/leases.ts'
import type { Replica } from './replica.ts'
import { nodeCount } from './setting.ts'
import { Violation } from './violation.ts'

/** Each `yield` lets the world play one step. */
type Script = Generator<void, void, void>

const hourMs = 3_600_000
const dayMs = 24 * hourMs
const never = Number.POSITIVE_INFINITY

/** Two estimates of cluster time can differ by this much unnoticed (R11.13). */
const skewMs = 1000
/** One fast clock can advance cluster time by this much (R11.9). */
const leapMs = 5000
/** Time for a TICK, its commit, and perhaps a round. */
const delayMs = 2500
/**
 * A jump of cluster time looks like a stall, so a long lease that it cuts short expires up to this much
 * later.
 */
const graceMs = 33_000
const ttlMs = 10_000
const wallErrorsMs = [-365 * dayMs, -hourMs, hourMs, 30 * dayMs, 365 * dayMs]

export class TimePhase {
  readonly #group: Group
  readonly #random: Random
  readonly #leases = new Leases()
  readonly #script = this.#play()
  /** The only node whose clock may go wrong. `null` if one clock is a majority. */
  #culprit: number | null = null
  /** Range of the error that the time of day may have now. */
  readonly #allowed = { behindMs: never, aheadMs: never }

  constructor(group: Group, random: Random) {
    this.#group = group
    this.#random = random
  }

  /** Called after each step of the world. Returns whether the phase is over. @throws {Violation} */
  step(): boolean {
    this.#leases.checkOverdue(this.#nowMs)
    return this.#script.next().done === true
  }

  expired(key: string): void {
    this.#leases.expired(key, this.#nowMs)
  }

  *#play(): Script {
    const { world, setting, census } = this.#group
    for (const nodeid of this.#nodes) world.hardwareOf(nodeid).clock.correctWall()
    yield* this.#pass(1100)
    // The next view measures all clocks, even those whose voters have used up their CLOCK entries.
    yield* this.#isolate(this.#random.pick(this.#nodes), 0)
    yield* this.#heal()
    yield* this.#idle(60_000)
    Object.assign(this.#allowed, { behindMs: skewMs, aheadMs: skewMs })
    if (this.#voters.length > 1) {
      this.#culprit = this.#random.pick(this.#random.oneIn(4) ? this.#nodes : this.#voters)
    }
    const always = [
      ['time: a clock drifts in an idle group', this.#driftWhileIdle],
      ['time: the clock of the only writer drifts', this.#driftWhileWriting],
      ['time: a clock leaps, and a node is lost', this.#leap],
      ['time: a wall clock is wrong, and the voters change', this.#changeVoters],
    ] as const
    const withDisks = [
      ['time: a wall clock is wrong, and all nodes restart', this.#restart],
      ['time: all disks are slow', this.#slowDisks],
      ['time: disks hang', this.#hungDisks],
    ] as const
    const [kind, situation] = this.#random.pick([...always, ...(setting.disks ? withDisks : [])])
    census.count(kind)
    world.environment.note(() => `${kind}; culprit: ${this.#culprit}`)
    yield* situation.call(this)
  }

  // Situations

  *#driftWhileIdle(): Script {
    const rate = this.#drift([0.9995, 0.9999, 0.99995, 1.0001, 1.0005])
    yield* this.#idle(this.#random.pick([8 * hourMs, dayMs, 30 * dayMs]))
    yield* this.#abandon(rate)
  }

  *#driftWhileWriting(): Script {
    const rate = this.#drift([0.92, 1.08])
    for (let count = 0; count < 10; count++) {
      yield* this.#renew(this.#culprit ?? 1, 'busy', dayMs)
      yield* this.#idle(3000)
    }
    yield* this.#abandon(rate)
  }

  *#leap(): Script {
    yield* this.#hold(hourMs)
    this.#culpritClock?.leap(this.#random.pick([2 * hourMs, 365 * dayMs]))
    yield* this.#isolate(this.#random.pick(this.#nodes), 2000)
    yield* this.#heal()
    yield* this.#pass(graceMs)
  }

  *#changeVoters(): Script {
    this.#culpritClock?.jump(this.#random.pick(wallErrorsMs))
    yield* this.#pass(this.#random.below(2000))
    const from = this.#voters
    const removed = this.#random.pick(from)
    const to = from.filter((nodeid) => nodeid !== removed)
    if (this.#group.setting.voters.policy === 'majority' && to.some((nodeid) => nodeid !== this.#culprit)) {
      const replica = this.#replica(this.#random.pick(from))
      replica.loop.input({ type: 'change', change: { from, to } })
      replica.settle()
      while (this.#voters.includes(removed)) yield
    }
    yield* this.#heal()
  }

  /** One node misses the last epoch, and one comes back late. */
  *#restart(): Script {
    const { world } = this.#group
    yield* this.#hold(dayMs)
    yield* this.#isolate(this.#random.pick(this.#voters), 2000)
    yield* this.#idle(hourMs)
    for (const nodeid of this.#nodes) world.cause('powerLoss', nodeid)
    const errorMs = this.#random.pick(wallErrorsMs)
    this.#culpritClock?.jump(errorMs)
    const late = this.#random.pick(this.#voters)
    // If a quorum needs the clock that is behind, no quorum confirms that this hour has passed (R11.8).
    if (errorMs < 0 && this.#voters.length === 2) this.#allowed.behindMs = 2 * hourMs
    yield* this.#isolate(late, 2000)
    yield* this.#heal()
    yield* this.#pass(graceMs)
  }

  *#slowDisks(): Script {
    const syncMs = this.#random.pick([700, 1600, 5000])
    // R11.12: two commits for each watched second, and two more. A commit may have to wait for the previous
    // sync.
    const latestMs = this.#nowMs + ttlMs + (ttlMs / 1000 + 2) * 2 * syncMs
    this.#leases.expect('abandoned', { earliestMs: this.#nowMs + ttlMs - skewMs, latestMs })
    yield* this.#renew(this.#random.pick(this.#nodes), 'abandoned', ttlMs)
    const other = this.#random.oneIn(2) ? this.#keepSubmitting() : null
    while (this.#leases.isHeld('abandoned')) {
      for (const nodeid of this.#nodes) {
        const { disk } = this.#group.world.hardwareOf(nodeid)
        if (disk?.idle) disk.slowUntilUs = Math.round((this.#nowMs + syncMs) * 1000)
      }
      other?.next()
      yield
    }
  }

  *#hungDisks(): Script {
    const holder = this.#random.pick(this.#nodes)
    const hangMs = this.#random.pick([8000, 20_000])
    const endMs = this.#nowMs + hangMs + ttlMs / 2
    this.#leases.expect('renewed', { earliestMs: endMs, latestMs: never })
    yield* this.#renew(holder, 'renewed', ttlMs)
    for (const nodeid of this.#voters.slice(this.#voters.length > 1 ? 1 : 0)) {
      const { disk } = this.#group.world.hardwareOf(nodeid)
      if (disk !== null) disk.slowUntilUs = Math.round((this.#nowMs + hangMs) * 1000)
    }
    const clients = [this.#keepRenewing(holder), this.#keepSubmitting()]
    while (this.#nowMs < endMs) {
      for (const client of clients) client.next()
      yield
    }
  }

  // Clients

  /** Takes a lease that must survive the phase. */
  *#hold(longMs: number): Script {
    this.#leases.expect('long', { earliestMs: this.#nowMs + longMs - leapMs, latestMs: never })
    yield* this.#renew(this.#random.pick(this.#nodes), 'long', longMs)
  }

  /** Takes a lease, and waits until it expires. The culprit's clock runs at `rate` (R11.7). */
  *#abandon(rate: number): Script {
    this.#leases.expect('abandoned', {
      earliestMs: this.#nowMs + (rate > 1 ? ttlMs / rate - leapMs : ttlMs - skewMs),
      latestMs: this.#nowMs + ttlMs / Math.min(1, rate) + delayMs,
    })
    const holder = this.#random.oneIn(4) ? this.#random.pick(this.#nodes) : (this.#culprit ?? 1)
    yield* this.#renew(holder, 'abandoned', ttlMs)
    yield* this.#renew(this.#random.pick(this.#nodes), 'busy', dayMs)
    while (this.#leases.isHeld('abandoned')) yield
  }

  *#keepRenewing(nodeid: number): Script {
    for (;;) {
      const nextMs = this.#nowMs + ttlMs / 3
      yield* this.#renew(nodeid, 'renewed', ttlMs)
      while (this.#nowMs < nextMs) yield
    }
  }

  /** Submits without waiting for responses. */
  *#keepSubmitting(): Script {
    for (;;) {
      this.#renew(this.#random.pick(this.#nodes), 'busy', dayMs).next()
      yield* this.#pass(400)
    }
  }

  /** Grants or renews a lease, and checks the time of day that its command has seen. */
  *#renew(nodeid: number, key: string, forMs: number): Script {
    const { clock } = this.#group.world.hardwareOf(nodeid)
    const replica = this.#replica(nodeid)
    const fromMs = clock.rightWallMs()
    let outcome: string | undefined
    replica.submit('lease', [{ input: { key, ttlMs: forMs } }], (response) => {
      outcome = response.type
      if (response.type === 'result') {
        this.#checkTimeOfDay(response.result as number, fromMs, clock.rightWallMs())
      }
    })
    replica.settle()
    while (outcome === undefined) yield
    if (outcome === 'unknown') yield* this.#renew(nodeid, key, forMs)
  }

  #checkTimeOfDay(shownMs: number, fromMs: number, toMs: number): void {
    const { behindMs, aheadMs } = this.#allowed
    if (shownMs < fromMs - behindMs || shownMs > toMs + aheadMs) {
      throw new Violation('I11', `one wrong clock has moved the time of day by ${shownMs - toMs} ms`)
    }
  }

  // The world

  /** Lets the culprit's clocks run at one of these rates, and returns it. */
  #drift(rates: readonly number[]): number {
    const rate = this.#random.pick(rates)
    this.#culpritClock?.drift(rate)
    // I11 is about jumps. Between them, the time of day runs with cluster time, which can follow this clock
    // (R11.7).
    Object.assign(this.#allowed, { behindMs: never, aheadMs: never })
    return rate
  }

  *#isolate(nodeid: number, forMs: number): Script {
    const { world, setting } = this.#group
    world.partition(Array.from({ length: nodeCount(setting) }, (_, place) => Number(place + 1 === nodeid)))
    while (world.ringOf(nodeid).length > 1) yield
    yield* this.#pass(forMs)
  }

  /** Connects all nodes, and waits until all of them take part and a command is committed. */
  *#heal(): Script {
    const { world } = this.#group
    world.cause('heal', 1)
    while (!world.isAtRest || !this.#nodes.every((nodeid) => this.#replica(nodeid).state.active)) yield
    yield* this.#renew(this.#random.pick(this.#nodes), 'busy', 365 * dayMs)
  }

  /** Skips a long time in which nothing happens. Each replica then reads its wall clock. */
  *#idle(ms: number): Script {
    const { environment } = this.#group.world
    yield* this.#pass(300)
    environment.nowUs += ms * 1000
    yield* this.#pass(300)
  }

  *#pass(ms: number): Script {
    const untilMs = this.#nowMs + ms
    while (this.#nowMs < untilMs) yield
  }

  get #nowMs(): number {
    return this.#group.world.environment.nowUs / 1000
  }

  get #nodes(): number[] {
    return [...this.#group.replicas.keys()]
  }

  get #voters(): readonly number[] {
    return this.#replica(1).state.voters.nodeids
  }

  get #culpritClock() {
    return this.#culprit === null ? null : this.#group.world.hardwareOf(this.#culprit).clock
  }

  #replica(nodeid: number): Replica {
    return this.#group.replicas.get(nodeid) as Replica
  }
}
