// A simulated process, which hosts the code under test (the subject).
//
// A process runs in turns, much like the iterations of an event loop. Each turn hands the subject work from a
// single source: transport events, the direct channel, completed writes or a timer. The subject then settles,
// which means that it flushes the messages and writes that it has buffered.

import type { Clock, Member } from '@quorate/core'
import type { LoopStorage } from '@quorate/core/internal/simulation'
import type { DirectEvent, TransportEvent } from '@quorate/core/ports'
import { Channel } from './channel.ts'
import { Timers } from './clock.ts'
import { DirectEndpoint } from './direct.ts'
import type { CompletedWrite } from './disk.ts'
import { type Environment, recordDirectEvent, recordTransportEvent } from './environment.ts'
import type { Node } from './node.ts'
import type { Random } from './random.ts'

/** The code under test. It is never called after its process has stopped. */
export interface Subject {
  /** Handles an event from the transport port. The first event is always a view. */
  event(event: TransportEvent): void

  /** Handles an event from the direct channel. Without this method, the process has no direct channel. */
  direct?(event: DirectEvent): void

  /** Flushes buffered messages and writes. Called after each turn, and sometimes between turns. */
  settle(): void
}

/** The subject's only access to the simulated world. */
export interface ProcessContext {
  readonly nodeid: number
  readonly pid: number

  /** A dedicated generator. Drawing from it does not affect the run's other random numbers. */
  readonly random: Random

  /** The clock can be too fast or too slow, and its wall time can jump. */
  readonly clock: Clock

  /** `null` if this node has no disk. */
  readonly storage: LoopStorage | null

  /** Sends a message to the group. Returns `false` if the queue is full or the process is in no view. */
  send(bytes: Uint8Array): boolean

  /** Sends a message on the direct channel. */
  sendTo(member: Member, bytes: Uint8Array): void

  /** Stops this process. The node may start another one later. */
  exit(): void
}

/** Starts the code under test. It must not send before its first turn. */
export type StartSubject = (context: ProcessContext) => Subject

const eventsPerTurnMax = 8
const ringLagStepsMax = 600

export class Process {
  readonly self: Member
  readonly channel: Channel

  /** Virtual time until which the process hangs, while its events queue up. */
  hungUntilUs = 0

  /** Virtual time until which the daemon delivers no events. The other sources of work are unaffected. */
  daemonHungUntilUs = 0

  readonly #node: Node
  readonly #environment: Environment
  readonly #subject: Subject
  readonly #direct: DirectEndpoint
  readonly #timers = new Timers()
  #completedWrites: CompletedWrite[] = []

  /** The subject can exit from within any callback, so this may change in the middle of a turn. */
  #isStopped = false

  /** Each function handles the work from one source, and returns whether there was any. */
  readonly #workSources = [
    () => this.#pollTransport(),
    () => this.#pollDirectChannel(),
    () => this.#pollWrites(),
    () => this.#pollTimers(),
  ]

  constructor(node: Node, environment: Environment, self: Member, random: Random, start: StartSubject) {
    this.#node = node
    this.#environment = environment
    this.self = self
    this.channel = new Channel(self, environment, node.daemon, (event) => this.#deliver(event))
    this.#direct = new DirectEndpoint(self, environment)
    this.#subject = start(this.#createContext(random))
  }

  /** Virtual time at which the next timer is due; `Infinity` if no timer is set. */
  get nextTimerUs(): number {
    const { nextMs } = this.#timers
    return nextMs === Number.POSITIVE_INFINITY ? nextMs : this.#node.clock.toVirtualUs(nextMs)
  }

  get isIdle(): boolean {
    return this.channel.isEmpty && this.#direct.isEmpty && this.#completedWrites.length === 0
  }

  get isHung(): boolean {
    return this.hungUntilUs > this.#environment.nowUs
  }

  /** Queues the callbacks of these writes for a later turn. */
  onWritesCompleted(writes: readonly CompletedWrite[]): void {
    for (const write of writes) this.#completedWrites.push(write)
  }

  stop(): void {
    this.#isStopped = true
    this.channel.clear()
    this.#completedWrites = []
  }

  /** Polls the sources, starting at a random one, until one has work. Returns false if none had any. */
  runTurn(): boolean {
    if (this.isHung) return false

    const sourceCount = this.#workSources.length
    const firstIndex = this.#environment.random.below(sourceCount)

    for (let offset = 0; offset < sourceCount; offset++) {
      const poll = this.#workSources[(firstIndex + offset) % sourceCount] as () => boolean
      const hadWork = poll()
      if (hadWork) {
        this.settle()
        this.#pauseIfSlow()
        return true
      }
    }
    return false
  }

  /** Called at the end of each turn, and after each call of `client` or `disturb` (see `WorldOptions`). */
  settle(): void {
    if (!this.#isStopped) this.#subject.settle()
  }

  /** On a slow node, the process pauses whenever it has caught up with its work. */
  #pauseIfSlow(): void {
    const { drawPauseUs } = this.#node
    if (drawPauseUs === null) return

    const { nowUs } = this.#environment
    if (this.isIdle && this.nextTimerUs > nowUs) this.hungUntilUs = nowUs + drawPauseUs()
  }

  #pollTransport(): boolean {
    if (this.daemonHungUntilUs > this.#environment.nowUs) return false

    const batchSize = 1 + this.#environment.random.below(eventsPerTurnMax)
    let count = 0
    while (count < batchSize && !this.#isStopped) {
      const hasRead = this.channel.readNext()
      if (!hasRead) break
      count += 1
    }
    return count > 0
  }

  #pollDirectChannel(): boolean {
    const event = this.#direct.readNext()
    if (event === undefined) return false

    recordDirectEvent(this.#environment, this.self, event)
    this.#subject.direct?.(event)
    return true
  }

  #pollWrites(): boolean {
    if (this.#completedWrites.length === 0) return false

    const batchSize = 1 + this.#environment.random.below(this.#completedWrites.length)
    for (let count = 0; count < batchSize && !this.#isStopped; count++) {
      const { done, error } = this.#completedWrites.shift() as CompletedWrite
      this.#environment.log(() => `${this.self.nodeid}/${this.self.pid} write done ${error ?? ''}`)
      done(error)
    }
    return true
  }

  #pollTimers(): boolean {
    if (this.#timers.nextMs > this.#node.clock.monotonicMs()) return false

    this.#environment.count('timer fired')
    this.#environment.log(() => `${this.self.nodeid}/${this.self.pid} timer`)

    const fire = this.#timers.take()
    fire?.()
    return true
  }

  #deliver(event: TransportEvent): void {
    if (this.#isStopped) return

    recordTransportEvent(this.#environment, this.self, event)

    const hasDirect = this.#environment.traits.hasDirect && this.#subject.direct !== undefined
    if (event.type === 'view' && hasDirect) this.#direct.updatePeers(event.members)
    if (event.type === 'down') this.#direct.updatePeers([])

    this.#subject.event(event)
  }

  #sendDirect(receiver: Member, bytes: Uint8Array): void {
    if (this.#isStopped) return

    this.#direct.sendTo(receiver, bytes)

    const { random, traits, isCalm } = this.#environment
    if (!isCalm && random.oneIn(traits.ringLagOneIn)) this.#injectRingLag(receiver)
  }

  /**
   * Delays the direct message that was just sent, and delays this process's ring events for even longer, so
   * that the response overtakes them.
   */
  #injectRingLag(receiver: Member): void {
    const { random, traits, nowUs, direct } = this.#environment
    const ringLagUs = traits.stepUs * random.below(ringLagStepsMax)
    const directLagUs = random.below(1 + Math.floor(ringLagUs / 2))

    this.daemonHungUntilUs = Math.max(this.daemonHungUntilUs, nowUs + ringLagUs)
    direct.slowUntilUs[receiver.nodeid] = nowUs + directLagUs
    this.#environment.count('ring lags behind the direct channel', this.self.nodeid)
  }

  #createContext(random: Random): ProcessContext {
    const { clock } = this.#node

    return {
      ...this.self,
      random,
      storage: this.#openStorage(),
      clock: {
        monotonicMs: () => clock.monotonicMs(),
        wallMs: () => clock.wallMs(),
        setTimer: (delayMs, fire) => this.#timers.set(clock.monotonicMs() + Math.max(0, delayMs), fire),
      },
      send: (bytes) => !this.#isStopped && this.channel.send(bytes),
      sendTo: (member, bytes) => this.#sendDirect(member, bytes),
      exit: () => {
        if (!this.#isStopped) this.#node.onExit(this)
      },
    }
  }

  #openStorage(): LoopStorage | null {
    const { disk } = this.#node
    if (disk === null) return null

    return {
      stored: disk.open(),
      write: (write, done) => {
        if (!this.#isStopped) disk.write(write, done)
      },
    }
  }
}
