// Checks every change to the group's settings against the numbered rules in docs/framework/settings.md.
//
// When an operator puts a value into a node's map (Corosync's CMAP), the test records it here as an offer.
// The model then reads from the log which changes the group applied, and demands that a rule justifies each
// one that came from a map. It stays independent of the code by ignoring the group's own change counts.

import { strict as assert } from 'node:assert'
import type { HistoryRecord, Replica, SettingDetails, SettingValue } from '@quorate/core'
import { parseValue, type SettingName } from './rig.ts'

/** A value that an operator put into a node's map. It justifies at most one change. */
export interface Offer {
  readonly node: number
  readonly name: SettingName
  readonly value: SettingValue

  /** Number of changes that the group had applied when the offer was made. */
  readonly priorChangeCount: number

  /** True for an offer made with `corosync-cmapctl`, unless its node had to wait for a majority. */
  isFresh: boolean
}

interface Change {
  readonly name: SettingName
  readonly value: SettingValue | undefined

  /** The node whose map the change came from, or `null` for a command or a migration. */
  readonly node: number | null
}

export class Model {
  readonly #offers = new Set<Offer>()

  /** The changes up to `#checkedIndex`, in log order. */
  readonly #checkedChanges: Change[] = []

  /** Later changes that at least one replica has applied, by log index. */
  readonly #uncheckedChanges = new Map<number, Change[]>()

  #checkedIndex = 0

  /** Starts collecting the changes that a replica applies. */
  follow(replica: Replica): void {
    replica.on('metadata', () => this.#collectChanges(replica))
    replica.on('migrated', () => this.#collectChanges(replica))
  }

  /** Records an offer. Runs `check` first, so that the offer cannot justify a change that preceded it. */
  addOffer(node: number, name: SettingName, rawValue: string | undefined, source: 'map' | 'file'): Offer {
    this.check()

    const offer = {
      node,
      name,
      value: parseValue(name, rawValue),
      priorChangeCount: this.#checkedChanges.length,
      isFresh: source === 'map',
    }
    this.#offers.add(offer)
    return offer
  }

  findLastChange(name: SettingName): Change | undefined {
    return this.#checkedChanges.findLast((change) => change.name === name)
  }

  /**
   * Checks the changes that were applied since the last call.
   *
   * @throws {AssertionError} if the group applied a change from a map that no rule allows
   */
  check(): void {
    const inLogOrder = [...this.#uncheckedChanges].sort(([a], [b]) => a - b)

    for (const [index, changes] of inLogOrder) {
      for (const change of changes) {
        if (change.node !== null) this.#checkMapChange(change)
        this.#checkedChanges.push(change)
      }
      this.#checkedIndex = index
    }

    this.#uncheckedChanges.clear()
  }

  /** Asserts that a change from a map is allowed, and uses up the offer behind it. */
  #checkMapChange(change: Change): void {
    const offer = [...this.#offers].find((candidate) => this.#justifies(candidate, change))
    if (offer !== undefined) {
      // Rule 2: each offer applies at most once.
      this.#offers.delete(offer)
      return
    }

    // Rules 1 and 4: any other value was found at startup, and applies only if the setting has never changed.
    const { name, value, node } = change
    const isFirstChange = this.findLastChange(name) === undefined
    assert(isFirstChange, `No rule allows the map of node ${node} to set ${name} to ${value}`)
  }

  #justifies(offer: Offer, { node, name, value }: Change): boolean {
    if (offer.node !== node || offer.name !== name || offer.value !== value) return false
    if (offer.isFresh) return true

    // Rule 2: a delayed offer must not overwrite a later change, unless that came from the same map.
    const laterChanges = this.#checkedChanges.slice(offer.priorChangeCount)
    const overwritten = laterChanges.findLast((change) => change.name === name)
    return overwritten === undefined || overwritten.node === node
  }

  #collectChanges(replica: Replica): void {
    for (const { index, records } of replica.history.entries()) {
      if (index <= this.#checkedIndex) continue

      const changes = records.flatMap(listChanges)
      if (changes.length > 0) this.#uncheckedChanges.set(index, changes)
    }
  }
}

function listChanges({ kind, name, input, outcome }: HistoryRecord): Change[] {
  // The test machine's only migration changes `step` (see rig.ts).
  if (kind === 'upgrade') return [{ name: 'step', value: undefined, node: null }]

  const changedSettings = name === '$settings' && outcome.status === 'done' && outcome.result === undefined
  if (!changedSettings) return []

  const { $details = {}, ...values } = input as { readonly $details?: Record<string, SettingDetails> }
  return Object.entries<SettingValue>(values).map(([setting, value]) => ({
    name: setting as SettingName,
    value,
    node: $details[setting]?.origin?.node ?? null,
  }))
}
