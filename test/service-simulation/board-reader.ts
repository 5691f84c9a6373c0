// Tracks the result that one user has received from a watch on the board, and compares it with the states
// that the group really went through.

import { strict as assert } from 'node:assert'
import { inspect, isDeepStrictEqual } from 'node:util'
import type { Change } from '@quorate/client'
import {
  type BoardState,
  createToken,
  evaluate,
  pickOrg,
  pickWatch,
  type Random,
  type WatchCall,
  type WatchName,
} from './board.ts'

const firstTokenTtlMsMax = 8_000

/** Marks a reader without a result. `undefined` cannot serve for this, because a watch may return it. */
const noValue = Symbol('nothing')

export class BoardReader {
  readonly watch: WatchCall

  /** The organisation of each token issued so far, oldest first. */
  readonly orgs: string[] = []

  /** The latest result: a `Map` of rows, or a plain value. */
  value: unknown = noValue

  /** Log index of the state that matched in the last check. Later results must not be older. */
  #index = 0

  readonly #states: readonly BoardState[]
  readonly #random: Random

  /**
   * @param states the board's states by log index, in a sparse array that grows during the run
   * @param name the watch to read. Default: a random one.
   */
  constructor(states: readonly BoardState[], random: Random, name?: WatchName) {
    this.watch = pickWatch(random, name)
    this.#states = states
    this.#random = random
  }

  get hasValue(): boolean {
    return this.value !== noValue
  }

  /** The user's token source. The first token expires soon, and the next may be for another organisation. */
  readonly issueToken = (): string => {
    const org = pickOrg(this.#random)
    this.orgs.push(org)

    if (this.orgs.length > 1) return createToken(org)
    return createToken(org, Date.now() + this.#random.below(firstTokenTtlMsMax))
  }

  /** Updates the rows. If `isWhole` is set, the changes are a full listing that replaces them. */
  applyChanges(changes: readonly Change[], { isWhole = false } = {}): void {
    const rows = new Map(this.value instanceof Map && !isWhole ? this.value : [])
    for (const { key, after } of changes) {
      if (after === undefined) {
        rows.delete(key)
      } else {
        rows.set(key, after)
      }
    }
    this.value = rows
  }

  /** Returns whether the value is the correct result in `state` for a member of `org`. */
  matches(state: BoardState, org = this.orgs.at(-1)): boolean {
    return isDeepStrictEqual(this.value, evaluate(this.watch, state, `${org}`))
  }

  /** Moves on to the log index that the node reported, and asserts that the value is correct there. */
  advanceTo(index: number, org: string): void {
    assert.ok(index >= this.#index, `The position has gone back from ${this.#index} to ${index}`)
    this.#index = index

    const state = this.#stateAt(index)
    if (this.matches(state, org)) return

    const expected = evaluate(this.watch, state, org)
    assert.fail(`${describeResult(this.watch, this.value)} at ${index}, instead of ${formatValue(expected)}`)
  }

  /**
   * Moves on to the earliest state in which the value is correct for one of `orgs`, and fails if there is
   * none. This is the check for APIs that hide the log index.
   *
   * @param revisionMin the oldest board revision that is acceptable
   */
  advanceToMatch(orgs: readonly string[], revisionMin = 0): void {
    const fromIndex = this.#index
    this.#index = this.#states.findIndex((state, index) => {
      const isRecentEnough = state !== undefined && index >= fromIndex && state.revision >= revisionMin
      return isRecentEnough && orgs.some((org) => this.matches(state, org))
    })
    if (this.#index >= 0) return

    const result = describeResult(this.watch, this.value)
    assert.fail(
      `${result}, which fits no state of ${orgs} since entry ${fromIndex} and revision ${revisionMin}`,
    )
  }

  #stateAt(logIndex: number): BoardState {
    return this.#states.findLast((state, index) => index <= logIndex && state !== undefined) as BoardState
  }
}

/** Formats a value for a failure message. Strings are truncated, because a card's text can be very long. */
export function formatValue(value: unknown): string {
  return inspect(value, { maxStringLength: 3, breakLength: 200 })
}

export function describeResult({ name, input }: WatchCall, value: unknown): string {
  return `The watch ${name}(${formatValue(input)}) has ${formatValue(value)}`
}
