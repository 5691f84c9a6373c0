// Processes for tests of the simulated world. They send numbered messages, write numbers to their disks, and
// log their events. Because the numbers are consecutive, a test can tell exactly what the simulated network
// and disks lost or reordered.

import { type MemberLog, messageKey } from '@quorate/core/contracts'
import type { DirectEvent, StorageRecord, StorageWrite, TransportEvent } from '@quorate/core/ports'
import { type RunOptions, type RunResult, runPlan, wholePlan } from './run.ts'
import type { ProcessContext, Subject } from './world/process.ts'
import type { World } from './world/world.ts'

type Entry = NonNullable<StorageWrite['append']>[number]

/** How often a process reacts to an event in each way: 8 means one time in eight. */
const odds = { sendAfterMessage: 8, sendAfterOtherEvent: 2, delayedSendAfterView: 2, write: 4 }

const sendDelayMsMax = 300

const encodeUint16 = (value: number): number[] => [value >> 8, value & 0xff]

/** Counts the numbers that the processes of one node write to its disk. */
class WrittenNumbers {
  submitted = 0
  completed = 0

  /** Errors that processes found in the stored data when they started. */
  readonly violations: string[] = []

  /** Returns the next write: one entry, and a record with the number of entries so far. */
  next(): StorageWrite {
    this.submitted += 1

    // The entry's `chain` field carries the number. All other fields are left out.
    const record = { commit: this.submitted } as StorageRecord
    return { record, append: [{ chain: this.submitted } as unknown as Entry] }
  }

  /**
   * Checks the disk that a new process found, and continues counting from there. All completed writes must be
   * there, and record and entries must match.
   */
  recover({ nodeid, storage }: ProcessContext): void {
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

  /** Starts over after the node has lost its disk. */
  reset(): void {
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

  readonly #writtenNumbers: WrittenNumbers
  #nextMessageNumber = 0

  constructor(context: ProcessContext, numbers: WrittenNumbers) {
    this.context = context
    this.#writtenNumbers = numbers
    numbers.recover(context)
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
    const sendOneIn = event.type === 'message' ? odds.sendAfterMessage : odds.sendAfterOtherEvent
    if (random.oneIn(sendOneIn)) this.say()

    if (event.type === 'view' && random.oneIn(odds.delayedSendAfterView)) {
      clock.setTimer(random.below(sendDelayMsMax), () => this.say())
    }

    if (random.oneIn(odds.write)) this.#write()
  }

  /** Greets each connected member. */
  direct(event: DirectEvent): void {
    if (event.type !== 'connections' || !this.isTalkative) return
    for (const member of event.members) this.context.sendTo(member, new Uint8Array([this.context.nodeid]))
  }

  settle(): void {}

  /** Sends the next numbered message to the group. The node id and pid make it unique. */
  say(): void {
    const { nodeid, pid } = this.context
    const bytes = new Uint8Array([nodeid, ...encodeUint16(pid), ...encodeUint16(this.#nextMessageNumber)])
    if (!this.context.send(bytes)) return

    this.#nextMessageNumber += 1
    this.sent.push(messageKey(bytes))
    this.#eventsBeforeSend.push(this.events.length)
  }

  #write(): void {
    const write = this.#writtenNumbers.next()
    const number = this.#writtenNumbers.submitted
    this.context.storage?.write(write, (error) => {
      if (error === undefined) {
        this.#writtenNumbers.completed = number
      } else {
        this.context.exit()
      }
    })
  }
}

/** A run with {@link Numbered} processes. */
export interface NumberedRun {
  readonly result: RunResult
  readonly processes: readonly Numbered[]

  /** Indexed by node id, so element 0 is unused. */
  readonly numbers: readonly WrittenNumbers[]
}

/**
 * Plays a run on three to five nodes. By default it ends with a calm phase, in which the processes fall
 * silent and the world must come to rest.
 */
export function playNumbered(
  seed: number,
  stepCount: number,
  options: Partial<RunOptions> = {},
): NumberedRun {
  const nodes = options.nodes ?? 3 + (seed % 3)
  const processes: Numbered[] = []
  const latestByNode = new Map<number, Numbered>()
  const numbers = Array.from({ length: nodes + 1 }, () => new WrittenNumbers())

  const advanceCalmPhase = (world: World) => {
    for (const process of latestByNode.values()) process.isTalkative = false
    return world.isAtRest
  }

  const result = runPlan({
    nodes,
    plan: wholePlan(seed, stepCount),
    start: (context) => {
      const process = new Numbered(context, numbers[context.nodeid] as WrittenNumbers)
      processes.push(process)
      latestByNode.set(context.nodeid, process)
      return process
    },
    client: (nodeid) => latestByNode.get(nodeid)?.say(),
    disturb: (nodeid) => latestByNode.get(nodeid)?.say(),
    storeLost: (nodeid) => numbers[nodeid]?.reset(),
    calm: { advance: advanceCalmPhase, stepsMax: 20_000, goal: 'rest' },
    ...options,
  })

  return { result, processes, numbers }
}
