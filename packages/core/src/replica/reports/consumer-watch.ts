// Warns about slow consumers: other processes on this node that do not keep up with their messages. Corosync
// queues those messages in memory without a limit and does not warn about it, so we poll the queue lengths
// and look for queues that are both long and growing.

import { channel as diagnosticsChannel } from 'node:diagnostics_channel'
import type { CancelTimer, Clock } from '../../ports/clock.ts'
import type { Channel, Consumer } from '../../ports/transport.ts'
import type { EventSource } from './events.ts'
import type { SlowConsumer } from './warnings.ts'

export const checkEveryMs = 2000

/** Delay before the next check if the queue lengths could not be read. */
export const retryAfterMs = 30_000

/** Queues up to this length are normal, since any process can be busy for a moment. */
export const queuedMax = 1000

/** A process counts as slow once its queue has grown this many times without shrinking in between. */
const slowGrowthCount = 2

/** Our record of a process whose queue is longer than `queuedMax`. */
interface Backlog {
  readonly consumer: Consumer
  readonly growthCount: number

  /** Once set, this stays true until the queue is back to a normal length. */
  readonly isSlow: boolean
}

export class ConsumerWatch {
  readonly #channel: Pick<Channel, 'consumers'>
  readonly #clock: Clock
  readonly #source: EventSource
  readonly #warn: (warning: SlowConsumer) => void

  #backlogsByPid = new Map<number, Backlog>()
  #cancelCheck: CancelTimer = () => {}
  #hasReportedError = false
  #isClosed = false

  constructor(
    channel: Pick<Channel, 'consumers'>,
    clock: Clock,
    source: EventSource,
    warn: (warning: SlowConsumer) => void,
  ) {
    this.#channel = channel
    this.#clock = clock
    this.#source = source
    this.#warn = warn
  }

  get slowConsumers(): readonly Consumer[] {
    const backlogs = [...this.#backlogsByPid.values()]
    return backlogs.filter(({ isSlow }) => isSlow).map(({ consumer }) => consumer)
  }

  /** Starts polling, if the transport can report queue lengths. */
  start(): void {
    if (this.#channel.consumers !== undefined) this.#scheduleCheck(checkEveryMs)
  }

  close(): void {
    this.#isClosed = true
    this.#cancelCheck()
  }

  #scheduleCheck(delayMs: number): void {
    if (this.#isClosed) return
    this.#cancelCheck = this.#clock.setTimer(delayMs, () => void this.#check())
  }

  async #check(): Promise<void> {
    try {
      const consumers = await this.#channel.consumers?.()
      if (this.#isClosed) return

      const previous = this.#backlogsByPid
      this.#backlogsByPid = findBacklogs(consumers ?? [], previous)
      this.#warnOfNewSlowConsumers(previous)
      this.#scheduleCheck(checkEveryMs)
    } catch (error) {
      this.#backlogsByPid.clear()
      this.#reportFirstError(error)
      this.#scheduleCheck(retryAfterMs)
    }
  }

  #warnOfNewSlowConsumers(previous: ReadonlyMap<number, Backlog>): void {
    for (const consumer of this.slowConsumers) {
      const wasSlow = previous.get(consumer.pid)?.isSlow ?? false
      if (!wasSlow) this.#warn(slowConsumerWarning(consumer))
    }
  }

  /** A failed check does not affect the replica itself, so it only goes to a diagnostics channel. */
  #reportFirstError(error: unknown): void {
    if (this.#hasReportedError || this.#isClosed) return

    this.#hasReportedError = true
    diagnosticsChannel('quorate:consumers-unknown').publish({ ...this.#source, error })
  }
}

function findBacklogs(
  consumers: readonly Consumer[],
  previous: ReadonlyMap<number, Backlog>,
): Map<number, Backlog> {
  const backlogs = new Map<number, Backlog>()

  for (const consumer of consumers) {
    if (consumer.queued > queuedMax) {
      backlogs.set(consumer.pid, assessBacklog(consumer, previous.get(consumer.pid)))
    }
  }
  return backlogs
}

function assessBacklog(consumer: Consumer, previous: Backlog | undefined): Backlog {
  if (previous === undefined) return { consumer, growthCount: 0, isSlow: false }

  // An unchanged length leaves the count alone, because it may only mean that nothing was sent.
  let { growthCount } = previous
  if (consumer.queued > previous.consumer.queued) {
    growthCount += 1
  } else if (consumer.queued < previous.consumer.queued) {
    growthCount = 0
  }

  return { consumer, growthCount, isSlow: previous.isSlow || growthCount >= slowGrowthCount }
}

function slowConsumerWarning(consumer: Consumer): SlowConsumer {
  const { pid, name, queued } = consumer
  const text =
    `Process ${pid} (${name}) on this node has ${queued} unread messages, and the backlog is growing: ` +
    "it is hung or too slow. The node's daemon keeps them in RAM. Other processes are not slowed down. " +
    'Kill this process, or let its service manager kill it when it hangs (WatchdogSec= in systemd)'

  return { notice: 'slow-consumer', ...consumer, text }
}
