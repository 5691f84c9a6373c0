// Says which changes of the group's settings the rules of docs/guides/configuration.md allow. It knows what
// the operators did, and reads from the log what the group did. It does not look at the group's counts.

import { strict as assert } from 'node:assert'
import type { Replica, SettingDetails, SettingValue } from '@quorate/core'
import { interpret, type Name } from './rig.ts'

/** A value that an operator has put into a node's map. It allows one change of the group. */
interface Offer {
  readonly node: number
  readonly name: Name
  readonly value: SettingValue
  /** Number of the group's changes that had been applied by then. */
  readonly afterCount: number
  /** True for a `corosync-cmapctl`, unless its node has had to wait for a majority. */
  isFresh: boolean
}

interface Change {
  readonly name: Name
  readonly value: SettingValue | undefined
  /** The node from whose map it came; `null` for a command or a migration. */
  readonly node: number | null
}

export class Model {
  readonly #changes: Change[] = []
  readonly #offers = new Set<Offer>()
  /** The changes that some replica has applied, by index, until `check` takes them. */
  readonly #applied = new Map<number, Change[]>()
  #checkedIndex = 0

  follow(replica: Replica): void {
    replica.on('metadata', () => this.#read(replica))
    replica.on('migrated', () => this.#read(replica))
  }

  offer(node: number, name: Name, given: string | undefined, source: 'map' | 'file'): Offer {
    this.check()
    const offer = {
      node,
      name,
      value: interpret(name, given),
      afterCount: this.#changes.length,
      isFresh: source === 'map',
    }
    this.#offers.add(offer)
    return offer
  }

  /** Returns the last change of a setting. */
  findLast(name: Name): Change | undefined {
    return this.#changes.findLast((change) => change.name === name)
  }

  /** @throws {AssertionError} the group has applied a change from a map that no rule allows */
  check(): void {
    for (const [index, changes] of [...this.#applied].sort(([a], [b]) => a - b)) {
      for (const change of changes) {
        if (change.node !== null) this.#justify(change)
        this.#changes.push(change)
      }
      this.#checkedIndex = index
    }
    this.#applied.clear()
  }

  #justify({ name, value, node }: Change): void {
    // Rule 2: unless it is fresh, an offer must not replace a later change, except for one that came from the
    // same map.
    const isOvertaken = ({ afterCount }: Offer): boolean => {
      const replaced = this.#changes.slice(afterCount).findLast((later) => later.name === name)
      return replaced !== undefined && replaced.node !== node
    }
    const offer = [...this.#offers].find(
      (each) =>
        each.node === node &&
        each.name === name &&
        each.value === value &&
        (each.isFresh || !isOvertaken(each)),
    )
    // Rule 2: each offer applies at most once.
    if (offer !== undefined) return void this.#offers.delete(offer)
    // Rules 1 and 4: any other value was found at a start.
    assert(
      this.findLast(name) === undefined,
      `No rule allows the map of node ${node} to set ${name} to ${value}`,
    )
  }

  #read(replica: Replica): void {
    for (const { index, records } of replica.history.entries()) {
      if (index <= this.#checkedIndex) continue
      const changes = records.flatMap(({ kind, name, input, outcome }): Change[] => {
        if (kind === 'upgrade') return [{ name: 'step', value: undefined, node: null }]
        if (name !== '$settings' || outcome.status !== 'done' || outcome.result !== undefined) return []
        const { $details = {}, ...values } = input as { readonly $details?: Record<string, SettingDetails> }
        return Object.entries<SettingValue>(values).map(([each, value]) => ({
          name: each as Name,
          value,
          node: $details[each]?.origin?.node ?? null,
        }))
      })
      if (changes.length > 0) this.#applied.set(index, changes)
    }
  }
}
