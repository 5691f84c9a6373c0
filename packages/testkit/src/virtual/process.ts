// Simulates an operating system process that a test can pause and kill, as with SIGSTOP and SIGKILL.
//
// Code in the process only ever runs in response to an event, such as a timer or a message. Every event goes
// through `deliver`, which runs it, holds it back while the process is paused, or drops it if it is dead.

import type { Clock, Transport, VoteLock } from '@quorate/core'
import type { CancelTimer, Channel, HeldVote } from '@quorate/core/ports'
import type { Random } from '../simulate/world/random.ts'

/** When a process resumes, its next event is drawn from this many of the oldest ones in the backlog. */
const reorderWindow = 3

/** The clock that all processes in a cluster share. */
export interface ClusterClock extends Clock {
  /** Resolves when this much virtual time has passed. */
  advance(ms: number): Promise<void>

  /** Schedules an event in its own turn of the event loop. If this is omitted, events run immediately. */
  runIn?(process: VirtualProcess, event: () => void): void
}

/**
 * The clock and transport of one process. While it is paused, time goes on, but no timers or messages reach
 * it.
 */
export class VirtualProcess implements Clock {
  readonly nodeid: number

  /** See `Clock`. Only defined when a whole service is simulated. */
  readonly stopwatchMs?: () => number

  /** Delay that is added to every transport event. */
  lagMs = 0

  readonly #clock: ClusterClock
  readonly #rate: number

  /** The sum of all jumps of this process's monotonic clock. */
  #clockOffsetMs = 0

  /** The time that its monotonic clock has missed while its host was suspended. */
  #suspendedMs = 0

  readonly #channels = new Set<Channel>()
  readonly #killChannel: (channel: Channel) => void
  readonly #killListeners: (() => unknown)[] = []
  #isDead = false

  /** Events held back by `pause`; `null` unless the process is paused. */
  #backlog: (() => void)[] | null = null

  /** Events held back by `pauseTransport`; `null` unless the transport is paused. */
  #transportBacklog: (() => void)[] | null = null

  /**
   * @param rate the speed of this process's clock, where 1.01 is 1 % too fast
   * @param killed called for each open channel when the process is killed
   */
  constructor(nodeid: number, clock: ClusterClock, rate: number, killed: (channel: Channel) => void) {
    this.nodeid = nodeid
    this.#clock = clock
    this.#rate = rate
    this.#killChannel = killed

    if (clock.runIn !== undefined) this.stopwatchMs = () => this.monotonicMs()
  }

  /** True while the process is neither paused nor dead. */
  get isRunning(): boolean {
    return this.#backlog === null && !this.#isDead
  }

  monotonicMs(): number {
    return this.#clock.monotonicMs() * this.#rate + this.#clockOffsetMs
  }

  /** Like `monotonicMs`, but includes suspends, as `os.uptime` does. */
  uptimeMs(): number {
    return this.monotonicMs() + this.#suspendedMs
  }

  wallMs(): number {
    return this.#clock.wallMs()
  }

  setTimer(delayMs: number, fire: () => void, keepsAlive?: boolean): CancelTimer {
    // A timer that is already due may still be waiting for delivery, where the clock can no longer cancel it.
    let isCancelled = false
    const onDue = (): void => {
      this.deliver(() => {
        if (!isCancelled) fire()
      })
    }

    const cancel = this.#clock.setTimer(delayMs / this.#rate, onDue, keepsAlive)
    return () => {
      isCancelled = true
      cancel()
    }
  }

  /** Makes the monotonic clock jump, without affecting timers. */
  leap(ms: number): void {
    this.#clockOffsetMs += ms
  }

  /** Takes the last `ms` off the monotonic clock, which stands still while the host is suspended. */
  recordSuspend(ms: number): void {
    this.leap(-ms)
    this.#suspendedMs += ms
  }

  /** Holds back all events until `continue` is called. */
  pause(): void {
    this.#backlog ??= []
  }

  /** Resumes a paused process. Its pending events run in slightly random order, as in a real event loop. */
  continue(random: Random): void {
    const backlog = this.#backlog ?? []
    this.#backlog = null

    // Go through `deliver` each time, because any event can pause the process again or kill it.
    while (backlog.length > 0) {
      const index = random.below(Math.min(reorderWindow, backlog.length))
      const [event] = backlog.splice(index, 1)
      if (event !== undefined) this.deliver(event)
    }
  }

  /** Holds back all transport events, as if Corosync had hung. The process itself keeps running. */
  pauseTransport(): void {
    this.#transportBacklog ??= []
  }

  /** Delivers the events that `pauseTransport` held back. */
  continueTransport(): void {
    for (const forward of this.#transportBacklog ?? []) forward()
    this.#transportBacklog = null
  }

  /** Stops the process and releases its votes and memberships, as the operating system would. */
  kill(): void {
    this.#isDead = true
    this.#backlog = null

    for (const listener of this.#killListeners.splice(0)) listener()
    for (const channel of this.#channels) this.#killChannel(channel)
  }

  /** Calls `release` when the process is killed, or immediately if it is already dead. */
  onKill(release: () => unknown): void {
    if (this.#isDead) {
      release()
    } else {
      this.#killListeners.push(release)
    }
  }

  /** Runs `event` in this process as soon as it is not paused. A dead process drops the event. */
  deliver(event: () => void): void {
    if (this.#clock.runIn === undefined) {
      this.#runOrHold(event)
    } else {
      this.#clock.runIn(this, () => this.#runOrHold(event))
    }
  }

  /** Returns a function that works like `deliver`, but never reorders the events passed to it. */
  openQueue(): (event: () => void, delayMs?: number) => void {
    // Deliveries can overtake each other, so each one runs the oldest event rather than its own.
    const events: (() => void)[] = []
    const runOldest = (): void => events.shift()?.()

    return (event, delayMs = 0) => {
      events.push(event)
      if (delayMs === 0) {
        this.deliver(runOldest)
      } else {
        this.setTimer(delayMs, runOldest)
      }
    }
  }

  /** Wraps `transport` so that pausing or killing this process affects its events, channels and votes. */
  transport(transport: Transport): Transport {
    const { voteLock } = transport
    return {
      ...transport,
      join: (group, listener) => this.#join(transport, group, listener),
      ...(voteLock && { voteLock: this.#wrapVoteLock(voteLock) }),
    }
  }

  async #join(transport: Transport, ...[group, listener]: Parameters<Transport['join']>): Promise<Channel> {
    const enqueue = this.openQueue()
    const channel = await transport.join(group, (event) => {
      const forward = (): void => enqueue(() => listener(event), this.lagMs)
      if (this.#transportBacklog === null) {
        forward()
      } else {
        this.#transportBacklog.push(forward)
      }
    })

    this.#channels.add(channel)
    // The process may have been killed while it was joining.
    if (this.#isDead) this.#killChannel(channel)

    await this.#reenter()
    return this.#wrapChannel(channel)
  }

  #wrapChannel(channel: Channel): Channel {
    return {
      get self() {
        return channel.self
      },
      messageBytesMax: channel.messageBytesMax,
      send: (bytes) => {
        if (this.#isDead) return false
        return channel.send(bytes)
      },
      close: async () => {
        this.#channels.delete(channel)
        await channel.close()
        await this.#reenter()
      },
    }
  }

  #wrapVoteLock(voteLock: VoteLock): VoteLock {
    return {
      take: async (name, wait): Promise<HeldVote> => {
        const vote = await voteLock.take(name, wait)
        this.onKill(() => vote.release())

        await this.#reenter()
        return vote
      },
    }
  }

  /**
   * Resolves in a turn that belongs to this process. Without this, code that awaited the network would
   * continue in the network's turn.
   */
  async #reenter(): Promise<void> {
    if (this.#clock.runIn !== undefined) await new Promise<void>((resolve) => this.deliver(resolve))
  }

  #runOrHold(event: () => void): void {
    if (this.#isDead) return

    if (this.#backlog === null) {
      event()
    } else {
      this.#backlog.push(event)
    }
  }
}
