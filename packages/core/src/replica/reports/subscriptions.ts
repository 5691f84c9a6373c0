// Implements `replica.subscribe` and `replica.changes`. Whenever the state changes, every subscription's
// selector runs again, and its result is compared with the previous one. Listeners are called in microtasks,
// so that they never run while the replica is applying entries.

import { inspect } from 'node:util'
import { badOption, runIsolated } from '../../errors.ts'
import { type ReadonlyTable, Table, type TableChange } from '../../machine/tables/table.ts'

/** Selects a value from the current state, or returns `null` while the replica has no state. */
export type BoundSelector<T> = () => { readonly value: T } | null

const emptyTable = new Table<never>()

export class StateSubscriptions {
  /** One function per subscription, which notifies its listener if the selected value has changed. */
  readonly #notifiers = new Set<() => void>()

  /**
   * Subscribes to a value, and returns a function that unsubscribes. As soon as there is a state, the listener
   * receives the current value as both of its arguments.
   */
  add<T>(
    select: BoundSelector<T>,
    listener: (value: T, before: T) => void,
    equal: (a: T, b: T) => boolean,
  ): () => void {
    let lastSeen: ReturnType<BoundSelector<T>> = null
    let isSubscribed = true

    const notifyIfChanged = (): void => {
      const current = select()
      if (current === null) return
      if (lastSeen !== null && equal(current.value, lastSeen.value)) return

      const previous = lastSeen ?? current
      lastSeen = current
      queueMicrotask(() => {
        if (isSubscribed) listener(current.value, previous.value)
      })
    }

    notifyIfChanged()
    this.#notifiers.add(notifyIfChanged)
    return () => {
      isSubscribed = false
      this.#notifiers.delete(notifyIfChanged)
    }
  }

  /** Calls the listener for each table entry that changes from now on. `undefined` is an empty table. */
  addTable<Value>(
    select: BoundSelector<ReadonlyTable<Value> | undefined>,
    listener: (change: TableChange<Value>) => void,
  ): () => void {
    let isSubscribed = true

    const selectTable: BoundSelector<ReadonlyTable<Value>> = () => {
      const selected = select()
      return selected === null ? null : { value: requireTable(selected.value) }
    }

    // Entries that exist already are no changes. Without a state, all entries of the first one count as added.
    let baseline = selectTable()?.value ?? emptyTable

    const reportChanges = (table: ReadonlyTable<Value>): void => {
      const changes = table.changesSince(baseline)
      baseline = table

      for (const change of changes) {
        queueMicrotask(() => {
          if (isSubscribed) listener(change)
        })
      }
    }

    const unsubscribe = this.add(selectTable, reportChanges, Object.is)
    return () => {
      isSubscribed = false
      unsubscribe()
    }
  }

  /** Call this whenever the state may have changed. A selector that throws does not affect the others. */
  update(): void {
    for (const notifyIfChanged of this.#notifiers) runIsolated(notifyIfChanged)
  }

  close(): void {
    this.#notifiers.clear()
  }
}

function requireTable<Value>(selected: ReadonlyTable<Value> | undefined): ReadonlyTable<Value> {
  const table = selected ?? emptyTable
  if (table instanceof Table) return table

  badOption(
    `replica.changes: select must return a table of the state (got ${inspect(table)}). ` +
      'For other values, use subscribe',
  )
}
