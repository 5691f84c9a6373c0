// One process on a node. It acts in turns: it takes some events, some completed writes or a timer, and then
// settles. The code under test is a `Subject`, which sees the world through its `Place`.

import type { Clock, Member } from '@quorate/core'
import type { LoopStorage } from '@quorate/core/internal/simulation'
import type { DirectEvent, StorageWrite, TransportEvent } from '@quorate/core/ports'
import { Channel } from './channel.ts'
import { Timers } from './clock.ts'
import { DirectEnd } from './direct.ts'
import type { Written } from './disk.ts'
import { type Environment, recordDirect, recordEvent } from './environment.ts'
import type { Node } from './node.ts'
import type { Random } from './random.ts'

/** The code under test. It is never called after its process has ended. */
export interface Subject {
  /** Takes one event of the transport port. The first is a view. */
  event(event: TransportEvent): void
  /** Takes one event of the direct channel. Without this method, the process has no direct channel. */
  direct?(event: DirectEvent): void
  /**
   * Sends and stores what the subject has held back. Called at the end of each turn, and sometimes between
   * turns.
   */
  settle(): void
}

export interface Place {
  readonly nodeid: number
  readonly pid: number
  /** Random numbers of this process alone. Their use does not affect the rest of the run. */
  readonly random: Random
  /** The clock can be too fast or too slow, and its wall time can jump. */
  readonly clock: Clock
  /** `null` if this node has no disk. */
  readonly storage: LoopStorage | null
  /** Sends a message to the group. Returns `false` if the queue is full or the process is in no view. */
  send(bytes: Uint8Array): boolean
  /** Sends a message on the direct channel. */
  sendTo(member: Member, bytes: Uint8Array): void
  /** Ends this process. The node may start another one later. */
  exit(): void
}

/** Starts the code under test. It must not send before its first turn. */
export type StartSubject = (place: Place) => Subject

const eventsPerTurn = 8
const ringLagStepsMax = 600

export class Process {
  readonly self: Member
  readonly channel: Channel
  readonly #node: Node
  readonly #environment: Environment
  readonly #subject: Subject
  readonly #direct: DirectEnd
  readonly #timers = new Timers()
  /** Each turn takes work from one of these sources. */
  readonly #sources = [
    () => this.#takeEvents(),
    () => this.#takeDirect(),
    () => this.#takeWritten(),
    () => this.#takeTimer(),
  ]
  #written: Written[] = []
  #ended = false
  /** Virtual time until which the process hangs. Its events wait. */
  hungUntilUs = 0
  /** Virtual time until which the daemon passes no events to the process. Everything else continues. */
  daemonHungUntilUs = 0

  constructor(node: Node, environment: Environment, self: Member, random: Random, start: StartSubject) {
    this.#node = node
    this.#environment = environment
    this.self = self
    this.channel = new Channel(self, environment, node.daemon, (event) => this.#deliver(event))
    this.#direct = new DirectEnd(self, environment)
    this.#subject = start(this.#place(random))
  }

  written(written: readonly Written[]): void {
    for (const each of written) this.#written.push(each)
  }

  end(): void {
    this.#ended = true
    this.channel.clear()
    this.#written = []
  }

  /** Virtual time in microseconds at which the next timer is due. */
  get timerUs(): number {
    const { nextMs } = this.#timers
    return nextMs === Number.POSITIVE_INFINITY ? nextMs : this.#node.clock.usAt(nextMs)
  }

  get isIdle(): boolean {
    return this.channel.isEmpty && this.#direct.isEmpty && this.#written.length === 0
  }

  /** Plays one turn. Returns whether there was anything to do. */
  turn(): boolean {
    const { random, nowUs } = this.#environment
    if (this.hungUntilUs > nowUs) return false
    const { length } = this.#sources
    const first = random.below(length)
    for (let each = 0; each < length; each++) {
      if (this.#sources[(first + each) % length]?.() !== true) continue
      this.settle()
      const { drawPauseUs } = this.#node
      if (drawPauseUs !== null && this.isIdle && this.timerUs > nowUs) {
        this.hungUntilUs = nowUs + drawPauseUs()
      }
      return true
    }
    return false
  }

  /** Called at the end of each turn, and after each call of `client` or `disturb` (see `WorldOptions`). */
  settle(): void {
    if (!this.#ended) this.#subject.settle()
  }

  #takeEvents(): boolean {
    if (this.daemonHungUntilUs > this.#environment.nowUs) return false
    const most = 1 + this.#environment.random.below(eventsPerTurn)
    let count = 0
    while (count < most && !this.#ended && this.channel.take()) count += 1
    return count > 0
  }

  #takeDirect(): boolean {
    const event = this.#direct.take()
    if (event === undefined) return false
    recordDirect(this.#environment, this.self, event)
    this.#subject.direct?.(event)
    return true
  }

  #takeWritten(): boolean {
    if (this.#written.length === 0) return false
    const most = 1 + this.#environment.random.below(this.#written.length)
    for (let count = 0; count < most && !this.#ended; count++) {
      const { done, error } = this.#written.shift() as Written
      this.#environment.note(() => `${this.self.nodeid}/${this.self.pid} write done ${error ?? ''}`)
      done(error)
    }
    return true
  }

  #takeTimer(): boolean {
    if (this.#timers.nextMs > this.#node.clock.monotonicMs()) return false
    this.#environment.count('timer fired')
    this.#environment.note(() => `${this.self.nodeid}/${this.self.pid} timer`)
    this.#timers.take()?.()
    return true
  }

  #deliver(event: TransportEvent): void {
    if (this.#ended) return
    recordEvent(this.#environment, this.self, event)
    const hasDirect = this.#environment.traits.hasDirect && this.#subject.direct !== undefined
    if (event.type === 'view' && hasDirect) this.#direct.view(event.members)
    if (event.type === 'down') this.#direct.view([])
    this.#subject.event(event)
  }

  /**
   * Sometimes delays a direct message, and the ring's events for longer. The response then overtakes these
   * events.
   */
  #maybeLagBehind({ nodeid }: Member): void {
    const { random, traits, calm, nowUs, direct } = this.#environment
    if (calm || !random.oneIn(traits.ringLagOneIn)) return
    const lagUs = traits.stepUs * random.below(ringLagStepsMax)
    this.daemonHungUntilUs = Math.max(this.daemonHungUntilUs, nowUs + lagUs)
    direct.slowUntilUs[nodeid] = nowUs + random.below(1 + Math.floor(lagUs / 2))
    this.#environment.count('ring lags behind the direct channel', this.self.nodeid)
  }

  #place(random: Random): Place {
    const { clock } = this.#node
    return {
      ...this.self,
      random,
      storage: this.#storage(),
      clock: {
        monotonicMs: () => clock.monotonicMs(),
        wallMs: () => clock.wallMs(),
        setTimer: (delayMs, fire) => this.#timers.set(clock.monotonicMs() + Math.max(0, delayMs), fire),
      },
      send: (bytes) => !this.#ended && this.channel.send(bytes),
      sendTo: (member, bytes) => {
        if (this.#ended) return
        this.#direct.sendTo(member, bytes)
        this.#maybeLagBehind(member)
      },
      exit: () => {
        if (!this.#ended) this.#node.exited(this)
      },
    }
  }

  #storage(): LoopStorage | null {
    const { disk } = this.#node
    if (disk === null) return null
    const write = (write: StorageWrite, done: (error?: Error) => void) => {
      if (!this.#ended) disk.write(write, done)
    }
    return { stored: disk.open(), write }
  }
}
