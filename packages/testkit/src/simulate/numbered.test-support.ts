// Processes for tests of the simulated world. They send numbered messages, write numbers to their disks, and
// log their events.

import { type MemberLog, messageKey } from '@quorate/core/contracts'
import type { DirectEvent, StorageRecord, StorageWrite, TransportEvent } from '@quorate/core/ports'
import { type RunOptions, type RunResult, runPlan, wholePlan } from './run.ts'
import type { ProcessContext, Subject } from './world/process.ts'
import type { World } from './world/world.ts'

type Entry = NonNullable<StorageWrite['append']>[number]

/** Counts the numbers that the processes of one node write to its disk. */
class WrittenNumbers {
  submitted = 0
  completed = 0

  /** Errors that processes found in the stored data when they started. */
  readonly violations: string[] = []

  /** Returns the next write: one entry, and a record with the number of entries so far. */
  next(): StorageWrite {
    this.submitted += 1
    const record = { commit: this.submitted } as StorageRecord
    return { record, append: [{ chain: this.submitted } as unknown as Entry] }
  }

  /**
   * Checks a disk when a process opens it. All completed writes must be there, and record and entries must
   * match.
   */
  check({ nodeid, storage }: ProcessContext): void {
    const commit = storage?.stored?.record.commit ?? 0
    const chains = storage?.stored?.entries.map(({ chain }) => Number(chain)) ?? []
    const isConsistent = chains.length === commit && chains.every((chain, index) => chain === index + 1)
    if (!isConsistent) this.violations.push(`node ${nodeid}: record ${commit}, entries ${chains}`)
    if (commit < this.completed) {
      this.violations.push(`node ${nodeid}: ${this.completed} writes completed, ${commit} found`)
    }

    this.submitted = commit
    this.completed = commit
  }

  lost(): void {
    this.submitted = 0
    this.completed = 0
  }
}

/** A process that sends and writes numbers, and logs its events. */
class Numbered implements Subject {
  readonly context: ProcessContext
  readonly events: TransportEvent[] = []
  readonly sent: string[] = []
  readonly #eventsBeforeSend: number[] = []

  /** While this is true, the process reacts to events with messages and writes. */
  isTalkative = true

  readonly #numbers: WrittenNumbers
  #number = 0

  constructor(context: ProcessContext, numbers: WrittenNumbers) {
    this.context = context
    this.#numbers = numbers
    numbers.check(context)
  }

  /** The log for the checks of the transport contract. */
  get log(): MemberLog {
    const { nodeid, pid } = this.context
    return {
      self: { nodeid, pid },
      events: this.events,
      sent: this.sent,
      eventsBeforeSend: this.#eventsBeforeSend,
    }
  }

  event(event: TransportEvent): void {
    this.events.push(event)
    if (!this.isTalkative) return

    const { random, clock } = this.context
    if (random.oneIn(event.type === 'message' ? 8 : 2)) this.say()
    if (event.type === 'view' && random.oneIn(2)) clock.setTimer(random.below(300), () => this.say())
    if (random.oneIn(4)) this.#write()
  }

  /** Greets each connected member. */
  direct(event: DirectEvent): void {
    if (event.type !== 'connections' || !this.isTalkative) return
    for (const member of event.members) this.context.sendTo(member, new Uint8Array([this.context.nodeid]))
  }

  settle(): void {}

  say(): void {
    const { nodeid, pid } = this.context
    const bytes = new Uint8Array([nodeid, pid >> 8, pid & 255, this.#number >> 8, this.#number & 255])
    if (!this.context.send(bytes)) return

    this.#number += 1
    this.sent.push(messageKey(bytes))
    this.#eventsBeforeSend.push(this.events.length)
  }

  #write(): void {
    const write = this.#numbers.next()
    const number = this.#numbers.submitted
    this.context.storage?.write(write, (error) => {
      if (error === undefined) this.#numbers.completed = number
      else this.context.exit()
    })
  }
}

/** A run with {@link Numbered} processes. */
export interface NumberedRun {
  readonly result: RunResult
  readonly processes: readonly Numbered[]
  readonly numbers: readonly WrittenNumbers[]
}

/** Plays a run on three to five nodes. By default it ends with a calm phase. */
export function playNumbered(
  seed: number,
  stepCount: number,
  options: Partial<RunOptions> = {},
): NumberedRun {
  const nodes = options.nodes ?? 3 + (seed % 3)
  const processes: Numbered[] = []
  const current: Numbered[] = []
  const numbers = Array.from({ length: nodes + 1 }, () => new WrittenNumbers())
  const advance = (world: World) => {
    for (const process of current) if (process !== undefined) process.isTalkative = false
    return world.isAtRest
  }

  const result = runPlan({
    nodes,
    plan: wholePlan(seed, stepCount),
    start: (context) => {
      const process = new Numbered(context, numbers[context.nodeid] as WrittenNumbers)
      processes.push(process)
      current[context.nodeid] = process
      return process
    },
    client: (nodeid) => current[nodeid]?.say(),
    disturb: (nodeid) => current[nodeid]?.say(),
    storeLost: (nodeid) => numbers[nodeid]?.lost(),
    calm: { advance, stepsMax: 20_000, goal: 'rest' },
    ...options,
  })

  return { result, processes, numbers }
}
