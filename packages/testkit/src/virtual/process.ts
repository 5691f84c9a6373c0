// A process on virtual time, which a test can pause and kill, as SIGSTOP and SIGKILL do.

import type { Clock, Transport, VoteLock } from '@quorate/core'
import type { CancelTimer, Channel, HeldVote } from '@quorate/core/ports'
import type { Random } from '../simulate/world/random.ts'

/** The clock of a cluster. */
export interface ClusterClock extends Clock {
  /** Resolves when this much virtual time has passed. */
  advance(ms: number): Promise<void>
  /** Gives an event of a process its own turn of the event loop. Without it, events run immediately. */
  runIn?(process: VirtualProcess, event: () => void): void
}

/**
 * The clock and transport of one process. While it is paused, time goes on, but no timers and messages reach
 * it.
 */
export class VirtualProcess implements Clock {
  readonly nodeid: number
  /** As in `Clock`. Only the process of a simulated service has it. */
  readonly stopwatchMs?: () => number
  /** All events of the transport arrive this late, in milliseconds. */
  lagMs = 0
  readonly #clock: ClusterClock
  readonly #rate: number
  readonly #killed: (channel: Channel) => void
  readonly #channels = new Set<Channel>()
  /** Free what the process holds when it is killed. */
  readonly #releases: (() => unknown)[] = []
  /** Timers and events that wait while the process is paused. `null` while it runs. */
  #waiting: (() => void)[] | null = null
  /** The events of the transport that wait while its daemon is paused. `null` while that runs. */
  #unheard: (() => void)[] | null = null
  #leapsMs = 0
  #isDead = false

  /**
   * @param rate how fast the clock of this process runs: 1.01 is 1 % too fast
   * @param killed called for each open channel when the process is killed
   */
  constructor(nodeid: number, clock: ClusterClock, rate: number, killed: (channel: Channel) => void) {
    this.nodeid = nodeid
    this.#clock = clock
    this.#rate = rate
    this.#killed = killed
    if (clock.runIn !== undefined) this.stopwatchMs = () => this.monotonicMs()
  }

  /** True while the process is neither paused nor dead. */
  get isRunning(): boolean {
    return this.#waiting === null && !this.#isDead
  }

  monotonicMs(): number {
    return this.#clock.monotonicMs() * this.#rate + this.#leapsMs
  }

  wallMs(): number {
    return this.#clock.wallMs()
  }

  setTimer(delayMs: number, fire: () => void, keepsAlive?: boolean): CancelTimer {
    let isCancelled = false
    const deliver = () =>
      this.deliver(() => {
        if (!isCancelled) fire()
      })
    const cancel = this.#clock.setTimer(delayMs / this.#rate, deliver, keepsAlive)
    return () => {
      isCancelled = true
      cancel()
    }
  }

  leap(ms: number): void {
    this.#leapsMs += ms
  }

  pause(): void {
    this.#waiting ??= []
  }

  /**
   * Continues a paused process. Waiting timers and events run in slightly random order, as in an event loop.
   */
  continue(random: Random): void {
    const waiting = this.#waiting ?? []
    this.#waiting = null
    // Each of them can pause or kill the process again.
    while (waiting.length > 0) {
      for (const act of waiting.splice(random.below(Math.min(3, waiting.length)), 1)) this.deliver(act)
    }
  }

  /** Holds back all events of the transport, as a daemon that hangs does. The process itself continues. */
  pauseTransport(): void {
    this.#unheard ??= []
  }

  /** Delivers the events that `pauseTransport` has held back. */
  continueTransport(): void {
    for (const hear of this.#unheard ?? []) hear()
    this.#unheard = null
  }

  /** Stops the process, and releases its votes and memberships, as the operating system does. */
  kill(): void {
    this.#isDead = true
    this.#waiting = null
    for (const release of this.#releases.splice(0)) release()
    for (const channel of this.#channels) this.#killed(channel)
  }

  /** Calls `release` when the process is killed, or immediately if it is dead. */
  onKill(release: () => unknown): void {
    if (this.#isDead) release()
    else this.#releases.push(release)
  }

  /** Returns a function that delivers events as `deliver` does, but always in order. */
  openQueue(): (event: () => void, delayMs?: number) => void {
    const events: (() => void)[] = []
    const runOldest = (): void => events.shift()?.()
    return (event, delayMs = 0) => {
      events.push(event)
      if (delayMs === 0) this.deliver(runOldest)
      else this.setTimer(delayMs, runOldest)
    }
  }

  /** Wraps `transport`, so that its events, channels and votes follow the state of this process. */
  transport(transport: Transport): Transport {
    const { voteLock } = transport
    return {
      ...transport,
      join: (group, listener) => this.#join(transport, group, listener),
      ...(voteLock && { voteLock: { take: (name, wait) => this.#take(voteLock, name, wait) } }),
    }
  }

  async #join(transport: Transport, ...[group, listener]: Parameters<Transport['join']>): Promise<Channel> {
    const deliver = this.openQueue()
    const channel = await transport.join(group, (event) => {
      const hear = (): void => deliver(() => listener(event), this.lagMs)
      if (this.#unheard === null) hear()
      else this.#unheard.push(hear)
    })
    this.#channels.add(channel)
    if (this.#isDead) this.#killed(channel)
    await this.#resume()
    return {
      get self() {
        return channel.self
      },
      messageBytesMax: channel.messageBytesMax,
      send: (bytes) => !this.#isDead && channel.send(bytes),
      close: async () => {
        this.#channels.delete(channel)
        await channel.close()
        await this.#resume()
      },
    }
  }

  async #take(voteLock: VoteLock, ...[name, wait]: Parameters<VoteLock['take']>): Promise<HeldVote> {
    const vote = await voteLock.take(name, wait)
    this.onKill(() => vote.release())
    await this.#resume()
    return vote
  }

  /** Runs an event of this process as soon as the process runs. A dead process drops it. */
  deliver(event: () => void): void {
    if (this.#clock.runIn === undefined) this.#run(event)
    else this.#clock.runIn(this, () => this.#run(event))
  }

  /** Code that has waited for the network continues in this process, and not in the turn of the network. */
  async #resume(): Promise<void> {
    if (this.#clock.runIn !== undefined) await new Promise<void>((resolve) => this.deliver(resolve))
  }

  #run(event: () => void): void {
    if (this.#isDead) return
    if (this.#waiting === null) event()
    else this.#waiting.push(event)
  }
}
