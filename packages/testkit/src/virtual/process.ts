// A process on virtual time, which a test can pause and kill, as SIGSTOP and SIGKILL do.

import type { Clock, Transport, VoteLock } from '@quorate/core'
import type { CancelTimer, Channel, HeldVote, TransportEvent } from '@quorate/core/ports'
import type { Random } from '../simulate/world/random.ts'

/** The clock and transport of one process. While it is paused, time goes on, but no timers and messages reach it. */
export class VirtualProcess implements Clock {
  readonly nodeid: number
  readonly #clock: Clock
  readonly #rate: number
  readonly #killed: (channel: Channel) => void
  readonly #channels = new Set<Channel>()
  readonly #votes: HeldVote[] = []
  /** Timers and events that wait while the process is paused. `null` while it runs. */
  #waiting: (() => void)[] | null = null
  #leapsMs = 0
  #isDead = false

  /**
   * @param rate how fast the clock of this process runs: 1.01 is 1 % too fast
   * @param killed called for each open channel when the process is killed
   */
  constructor(nodeid: number, clock: Clock, rate: number, killed: (channel: Channel) => void) {
    this.nodeid = nodeid
    this.#clock = clock
    this.#rate = rate
    this.#killed = killed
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
      this.#deliver(() => {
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

  /** Continues a paused process. Waiting timers and events run in slightly random order, as in an event loop. */
  continue(random: Random): void {
    const waiting = this.#waiting ?? []
    this.#waiting = null
    // Each of them can pause or kill the process again.
    while (waiting.length > 0)
      for (const act of waiting.splice(random.below(Math.min(3, waiting.length)), 1)) this.#deliver(act)
  }

  /** Stops the process, and releases its votes and memberships, as the operating system does. */
  kill(): void {
    this.#isDead = true
    this.#waiting = null
    for (const vote of this.#votes) void vote.release()
    for (const channel of this.#channels) this.#killed(channel)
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
    const events: TransportEvent[] = []
    const channel = await transport.join(group, (event) => {
      events.push(event)
      // `continue` runs these callbacks in random order. Each delivers the oldest event, so events keep their order.
      this.#deliver(() => listener(events.shift() as TransportEvent))
    })
    this.#channels.add(channel)
    if (this.#isDead) this.#killed(channel)
    return {
      get self() {
        return channel.self
      },
      messageBytesMax: channel.messageBytesMax,
      send: (bytes) => !this.#isDead && channel.send(bytes),
      close: async () => {
        this.#channels.delete(channel)
        await channel.close()
      },
    }
  }

  async #take(voteLock: VoteLock, ...[name, wait]: Parameters<VoteLock['take']>): Promise<HeldVote> {
    const vote = await voteLock.take(name, wait)
    this.#votes.push(vote)
    if (this.#isDead) void vote.release()
    return vote
  }

  #deliver(act: () => void): void {
    if (this.#isDead) return
    if (this.#waiting === null) act()
    else this.#waiting.push(act)
  }
}
