// Checks the invariants that clients can observe: commands are applied at most once (I5), and histories are
// linearizable (I6).
//
// Each checker covers one group. The checkers of a recovered group inherit the old group's records up to
// `branchIndex`, the last log index that both groups share.

import type { Incarnation, Index } from '@quorate/core/internal/simulation'
import { Violation } from '../violation.ts'

export interface CommandId {
  /** The process that submitted the command. */
  readonly origin: Incarnation

  /** The command's sequence number among the commands of its origin. */
  readonly place: number
}

interface AppliedCommand {
  readonly id: CommandId
  readonly index: Index
}

/** I5: a command is applied at most once, in the order of its session, and its origin gets one outcome. */
export class AppliedCommands {
  readonly #commands = new Map<string, AppliedCommand>()
  readonly #lastSequenceByOrigin = new Map<Incarnation, number>()

  /** The index at which each confirmed command was applied, according to its response. */
  readonly #confirmedIndexes = new Map<string, Index>()

  constructor(parent?: AppliedCommands, branchIndex: Index = 0) {
    if (parent === undefined) return

    for (const { id, index } of parent.#commands.values()) {
      if (index <= branchIndex) this.#appendInOrder(id, index)
    }
    for (const [key, index] of parent.#confirmedIndexes) {
      if (index <= branchIndex) this.#confirmedIndexes.set(key, index)
    }
  }

  /** Returns the index at which the command was applied, or `undefined` if no replica has applied it yet. */
  indexOf(id: CommandId): Index | undefined {
    return this.#commands.get(commandKey(id))?.index
  }

  /** Called when a replica applies a command. Every replica must apply it at the same index. */
  onApplied(nodeid: number, id: CommandId, index: Index): void {
    const knownIndex = this.indexOf(id)

    if (knownIndex === undefined) {
      this.#appendInOrder(id, index)
    } else if (knownIndex !== index) {
      throw new Violation(
        'I5',
        `command ${commandKey(id)} was applied at index ${knownIndex}, ` +
          `but node ${nodeid} applies it at index ${index}`,
      )
    }
  }

  /** Called when an origin learns that its command was applied at `index`. */
  onResponse(id: CommandId, index: Index): void {
    const key = commandKey(id)
    const knownIndex = this.#confirmedIndexes.get(key) ?? this.#commands.get(key)?.index
    if (knownIndex !== undefined && knownIndex !== index) {
      throw new Violation(
        'I5',
        `command ${key} was applied at index ${knownIndex}, but its origin received the index ${index}`,
      )
    }

    this.#confirmedIndexes.set(key, index)
  }

  /** @throws {Violation} if a later command of the same origin has already been applied */
  #appendInOrder(id: CommandId, index: Index): void {
    const { origin, place: sequence } = id
    const key = commandKey(id)

    const lastSequence = this.#lastSequenceByOrigin.get(origin) ?? 0
    if (sequence < lastSequence) {
      throw new Violation(
        'I5',
        `command ${key} is applied at index ${index}, after the later command ${origin}.${lastSequence}`,
      )
    }

    this.#commands.set(key, { id, index })
    this.#lastSequenceByOrigin.set(origin, sequence)
  }
}

function commandKey({ origin, place }: CommandId): string {
  return `${origin}.${place}`
}

/** A completed operation. Its times are instants of the run's logical clock. */
interface Confirmation {
  readonly kind: 'read' | 'write'

  /** Index at which a write was applied, or index of the state that a read returned. */
  readonly index: Index

  readonly invokedAt: number
  readonly returnedAt: number
}

/** The highest index that had been confirmed to any client at some instant. */
interface Watermark {
  readonly instant: number
  readonly index: Index
}

/**
 * I6: the log order must respect real time. A write must have a higher index than everything that was
 * confirmed before it started, whereas a read may also have the same index.
 */
export class RealTimeOrder {
  /** Ascending in both instant and index. */
  readonly #watermarks: Watermark[] = []

  constructor(parent?: RealTimeOrder, branchIndex: Index = 0) {
    if (parent === undefined) return

    for (const { instant, index } of parent.#watermarks) {
      this.#raiseWatermark(instant, Math.min(index, branchIndex))
    }
  }

  /** @throws {Violation} if the operation is ordered before one that completed before it started */
  confirm(nodeid: number, { kind, index, invokedAt, returnedAt }: Confirmation): void {
    const confirmedIndex = this.#findConfirmedIndex(invokedAt)
    const lowestAllowed = kind === 'write' ? confirmedIndex + 1 : confirmedIndex
    if (index < lowestAllowed) {
      throw new Violation(
        'I6',
        `a ${kind} at node ${nodeid} was ordered at index ${index}, ` +
          `although index ${confirmedIndex} was confirmed before it started`,
      )
    }

    this.#raiseWatermark(returnedAt, index)
  }

  #findConfirmedIndex(instant: number): Index {
    return this.#watermarks.findLast((watermark) => watermark.instant <= instant)?.index ?? 0
  }

  #raiseWatermark(instant: number, index: Index): void {
    const highestIndex = this.#watermarks.at(-1)?.index ?? 0
    if (index > highestIndex) this.#watermarks.push({ instant, index })
  }
}
