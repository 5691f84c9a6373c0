// Notices problems that cause no error on their own: a disk that does not respond, other processes of this
// node that hang, and slow reducers.

import { channel as diagnosticsChannel } from 'node:diagnostics_channel'
import { describeFunction } from '../../machine/run/machine-failure.ts'
import type { SlowCall } from '../../machine/run/pacer.ts'
import type { Index } from '../../model/entry.ts'
import type { CancelTimer, Clock } from '../../ports/clock.ts'
import type { Channel, Consumer } from '../../ports/transport.ts'
import type { LoopStorage } from '../loop/loop-storage.ts'
import type { EventSource } from './events.ts'
import type { SilentDisk, SlowConsumer, SlowFunction } from './warnings.ts'

/** A disk counts as silent if no write finishes for this long. */
export const silentMs = 10_000

/** Time between the check that first finds the disk silent and the check that confirms it. */
const confirmMs = 100

/**
 * Warns if the disk does not respond. Nothing else would, since a write that hangs causes no error. While the
 * replica is idle, it makes an empty write every 10 seconds, so that the storage can check whether its disk
 * still works.
 */
export class DiskWatch {
  readonly #clock: Clock
  readonly #warn: (warning: SilentDisk) => void
  readonly #fail: (error: Error) => void
  #storage: LoopStorage | null = null
  #inFlight = 0
  /** Time when the last write ended, or when a write started on an idle disk, whichever is later. */
  #sinceMs = 0
  #silentChecks = 0
  #cancel: CancelTimer | null = null

  /** @param fail receives the error of an empty write */
  constructor(clock: Clock, warn: (warning: SilentDisk) => void, fail: (error: Error) => void) {
    this.#clock = clock
    this.#warn = warn
    this.#fail = fail
  }

  watch(storage: LoopStorage): void {
    this.#storage = storage
    const { write } = storage
    storage.write = (each, done) => {
      this.#begun()
      write(each, (error) => {
        this.#ended()
        done(error)
      })
    }
  }

  /** Starts to make empty writes while the replica is idle. */
  start(): void {
    if (this.#storage !== null) this.#checkAfter(silentMs)
  }

  end(): void {
    this.#cancel?.()
    this.#inFlight = 0
  }

  #begun(): void {
    if (this.#inFlight++ === 0) this.#sinceMs = this.#clock.monotonicMs()
    if (this.#cancel === null) this.#checkAfter(silentMs)
  }

  #ended(): void {
    this.#inFlight -= 1
    this.#sinceMs = this.#clock.monotonicMs()
    this.#silentChecks = 0
  }

  readonly #check = (): void => {
    this.#cancel = null
    const forMs = this.#clock.monotonicMs() - this.#sinceMs
    if (this.#inFlight === 0) {
      this.#storage?.write({}, (error) => {
        if (error !== undefined) this.#fail(error)
      })
    } else if (forMs < silentMs) this.#checkAfter(silentMs - forMs)
    else this.#foundSilent(forMs)
  }

  /**
   * Warns when two checks in a row find the disk silent. A single check can be wrong: it may run right after
   * a pause of this process, before the callbacks of writes that have finished.
   */
  #foundSilent(forMs: number): void {
    this.#silentChecks += 1
    if (this.#silentChecks === 2) this.#warn(silentDisk(forMs))
    this.#checkAfter(this.#silentChecks === 1 ? confirmMs : silentMs)
  }

  #checkAfter(delayMs: number): void {
    this.#cancel = this.#clock.setTimer(delayMs, this.#check)
  }
}

function silentDisk(forMs: number): SilentDisk {
  const text =
    `The disk of this replica has finished no write for ${Math.round(forMs / 1000)} s. Entries wait in RAM, and this replica ` +
    'does not count towards a majority. Check the disk, its controller and its connection, and the log of the kernel'
  return { notice: 'silent-disk', forMs, text }
}

export const checkEveryMs = 2000
export const retryAfterMs = 30_000
/** Queues up to this length are normal, since any process can be busy for a moment. */
export const queuedMax = 1000
/** A process counts as slow once its queue has grown this many times without shrinking in between. */
const growthsMin = 2

interface Judgement {
  readonly consumer: Consumer
  readonly growths: number
  readonly isSlow: boolean
}

/**
 * Watches how many messages the other processes of this node leave unread, because Corosync does not warn of
 * this.
 */
export class ConsumerWatch {
  readonly #channel: Pick<Channel, 'consumers'>
  readonly #clock: Clock
  readonly #source: EventSource
  readonly #warn: (warning: SlowConsumer) => void
  /** Judgements by process id. A process that is not listed reads its messages in time. */
  #judgements: ReadonlyMap<number, Judgement> = new Map()
  #cancel: CancelTimer = () => {}
  #failed = false
  #ended = false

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
    const judgements = [...this.#judgements.values()]
    return judgements.filter(({ isSlow }) => isSlow).map(({ consumer }) => consumer)
  }

  start(): void {
    if (this.#channel.consumers !== undefined) this.#checkAfter(checkEveryMs)
  }

  end(): void {
    this.#ended = true
    this.#cancel()
  }

  #checkAfter(delayMs: number): void {
    if (!this.#ended) this.#cancel = this.#clock.setTimer(delayMs, () => void this.#check())
  }

  async #check(): Promise<void> {
    try {
      this.#judge((await this.#channel.consumers?.()) ?? [])
      this.#checkAfter(checkEveryMs)
    } catch (error) {
      this.#fail(error)
      this.#checkAfter(retryAfterMs)
    }
  }

  #judge(consumers: readonly Consumer[]): void {
    if (this.#ended) return
    const before = this.#judgements
    const beyond = consumers.filter(({ queued }) => queued > queuedMax)
    this.#judgements = new Map(beyond.map((each) => [each.pid, judge(each, before.get(each.pid))]))
    for (const consumer of this.slowConsumers) {
      if (before.get(consumer.pid)?.isSlow !== true) this.#warn(slowConsumer(consumer))
    }
  }

  /**
   * Reports the first error, and only on a diagnostics channel, because the replica itself is not affected.
   */
  #fail(error: unknown): void {
    this.#judgements = new Map()
    if (this.#failed || this.#ended) return
    this.#failed = true
    diagnosticsChannel('quorate:consumers-unknown').publish({ ...this.#source, error })
  }
}

function judge(consumer: Consumer, before: Judgement | undefined): Judgement {
  if (before === undefined) return { consumer, growths: 0, isSlow: false }
  const growth = consumer.queued - before.consumer.queued
  // An equal length does not reset the count, because perhaps nothing was sent.
  const growths = growth < 0 ? 0 : before.growths + Math.sign(growth)
  return { consumer, growths, isSlow: before.isSlow || growths >= growthsMin }
}

function slowConsumer(consumer: Consumer): SlowConsumer {
  const { pid, name, queued } = consumer
  const text =
    `Process ${pid} (${name}) on this node has ${queued} unread messages, and their number grows: it hangs or is too slow. ` +
    "The node's daemon keeps them in RAM. Other processes are not slowed down. Kill this process, or " +
    'let its service manager kill it when it hangs (WatchdogSec= of systemd)'
  return { notice: 'slow-consumer', ...consumer, text }
}

const repeatMs = 60_000

/** Warns of slow functions of the machine, without flooding the log. */
export class SlowFunctions {
  readonly #clock: Clock
  readonly #warn: (warning: SlowFunction) => void
  readonly #quietUntilMs = new Map<string, number>()

  constructor(clock: Clock, warn: (warning: SlowFunction) => void) {
    this.#clock = clock
    this.#warn = warn
  }

  report(index: Index, call: SlowCall): void {
    const what = describeFunction(call)
    const nowMs = this.#clock.monotonicMs()
    if (nowMs < (this.#quietUntilMs.get(what) ?? nowMs)) return
    this.#quietUntilMs.set(what, nowMs + repeatMs)
    const text =
      `${what} has blocked this replica for ${Math.round(call.durationMs)} ms at entry ${index}. All replicas run it, so ` +
      'the whole group waits. Split its work into several commands, or move it into an effect'
    this.#warn({ notice: 'slow-function', ...call, index, text })
  }
}
