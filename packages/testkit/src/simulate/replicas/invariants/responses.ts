// Invariants of what clients see: I5 and I6.

import type { Incarnation, Index } from '@quorate/core/internal/simulation'
import { Violation } from '../violation.ts'

/** Names a command by its origin and its position among the commands of that origin. */
export interface CommandName {
  readonly origin: Incarnation
  readonly place: number
}

/** I5: a command is applied at most once, in the order of its session, and its origin gets one outcome. */
export class AppliedCommands {
  readonly #commands = new Map<string, { readonly name: CommandName; readonly index: Index }>()
  readonly #lastPlace = new Map<Incarnation, number>()
  /** For each confirmed command: the index at which it was applied, according to the response. */
  readonly #responses = new Map<string, Index>()

  constructor(parent?: AppliedCommands, index: Index = 0) {
    if (parent === undefined) return
    for (const each of parent.#commands.values()) if (each.index <= index) this.#record(each.name, each.index)
    for (const [key, at] of parent.#responses) if (at <= index) this.#responses.set(key, at)
  }

  /** Called when a replica applies a command. Every replica must apply it at the same index. */
  applied(nodeid: number, name: CommandName, index: Index): void {
    const key = keyOf(name)
    const known = this.#commands.get(key)?.index
    if (known === undefined) this.#record(name, index)
    else if (known !== index) {
      throw new Violation(
        'I5',
        `command ${key} was applied at index ${known}, but node ${nodeid} applies it at index ${index}`,
      )
    }
  }

  /** Returns the index at which the command was applied, or `undefined` if no replica has applied it yet. */
  indexOf(name: CommandName): Index | undefined {
    return this.#commands.get(keyOf(name))?.index
  }

  /** Called when an origin learns that its command was applied at `index`. */
  onResponse(name: CommandName, index: Index): void {
    const key = keyOf(name)
    const known = this.#responses.get(key) ?? this.#commands.get(key)?.index
    if (known !== undefined && known !== index) {
      throw new Violation(
        'I5',
        `command ${key} was applied at index ${known}, but its origin received the index ${index}`,
      )
    }
    this.#responses.set(key, index)
  }

  #record(name: CommandName, index: Index): void {
    const { origin, place } = name
    const key = keyOf(name)
    const last = this.#lastPlace.get(origin) ?? 0
    if (place < last) {
      throw new Violation(
        'I5',
        `command ${key} is applied at index ${index}, after the later command ${origin}.${last}`,
      )
    }
    this.#commands.set(key, { name, index })
    this.#lastPlace.set(origin, place)
  }
}

const keyOf = ({ origin, place }: CommandName): string => `${origin}.${place}`

/** An operation that has a response. Instants are numbers that grow during the run. */
interface Confirmation {
  readonly what: 'read' | 'write'
  /** Index at which a write was applied, or index of the state that a read returned. */
  readonly index: Index
  readonly invokedAt: number
  readonly returnedAt: number
}

/**
 * I6: histories are linearizable. A write must have a higher index than everything that was confirmed before
 * it started. A read may have the same index.
 */
export class RealTime {
  /** Instants at which the highest confirmed index has grown, each with the new index. */
  readonly #rises: { readonly instant: number; readonly index: Index }[] = []

  constructor(parent?: RealTime, index: Index = 0) {
    if (parent === undefined) return
    for (const rise of parent.#rises) this.#rise(rise.instant, Math.min(rise.index, index))
  }

  confirm(nodeid: number, { what, index, invokedAt, returnedAt }: Confirmation): void {
    const after = this.#at(invokedAt)
    if (what === 'write' ? index <= after : index < after) {
      throw new Violation(
        'I6',
        `a ${what} at node ${nodeid} was ordered at index ${index}, although index ${after} was confirmed before it started`,
      )
    }
    this.#rise(returnedAt, index)
  }

  /** Returns the highest index that was confirmed to any client up to this instant. */
  #at(instant: number): Index {
    return this.#rises.findLast((rise) => rise.instant <= instant)?.index ?? 0
  }

  #rise(instant: number, index: Index): void {
    if (index > (this.#rises.at(-1)?.index ?? 0)) this.#rises.push({ instant, index })
  }
}
