// Manages the tables in a machine's state.
//
// A table is a top-level property of the state or, in a combined machine, of a part's state. Its location is
// the name of that property, such as `jobs` or `cron.jobs`. Reducers write to tables in place, and must not
// add, move or remove them. Because of these writes, readers and snapshots get a copy of the state whose
// tables never change.

import { badOption } from '../../errors.ts'
import { localPrototype } from '../../realms.ts'
import { setProperty } from '../data/decode.ts'
import { frozenCopy } from '../data/frozen-copy.ts'
import { TableJournal } from '../data/journal.ts'
import { internalsOf, listIndexes, Table, type TableOwner, tableFrom } from './table.ts'
import type { IndexFunctions } from './table-indexes.ts'
import { TableTree } from './table-tree.ts'

/**
 * A cached copy of the state for readers. It is valid while `source` is the machine's state and `changeCount`
 * matches the journal's.
 */
interface ReadableState {
  readonly source: object
  readonly changeCount: number
  readonly state: object
}

export class StateTables {
  readonly journal: TableJournal = new TableJournal()
  readonly #hasParts: boolean

  /** The owners of the writable tables, by location. */
  readonly #owners = new Map<string, TableOwner>()

  /** One read-only table for each tree snapshot, so that `subscribe` can compare tables with `===`. */
  readonly #readableTables = new WeakMap<TableTree, Table<unknown>>()

  #readableState: ReadableState | null = null

  /** @param hasParts whether the machine is a combined one */
  constructor(hasParts: boolean) {
    this.#hasParts = hasParts
  }

  /** True if the state has never had a table. */
  get isEmpty(): boolean {
    return this.#owners.size === 0
  }

  /**
   * Copies a state that `initial` or `migrate` returned, and makes the copy's tables writable for reducers.
   *
   * @param subject names the state in error messages
   */
  adopt(state: unknown, subject: string): unknown {
    const copy = this.#hasParts
      ? mapProperties(state, (part, name) => copyExceptTables(part, `${subject} of ${name}`))
      : copyExceptTables(state, subject)

    return this.#mapTables(copy, (table, location) =>
      this.#createWritableTable(internalsOf(table).tree.copy(), location),
    )
  }

  /**
   * Prepares a state for a snapshot by replacing its tables with their trees. Later writes do not affect the
   * result.
   */
  save(state: object): object {
    if (this.isEmpty) return state
    return this.#mapTables(state, (table) => internalsOf(table).tree.snapshot())
  }

  /** Reverses `save`, turning the trees in a snapshot's state back into tables. */
  restore(saved: unknown): unknown {
    this.#readableState = null

    return this.#mapLocations(saved, (value, location) =>
      value instanceof TableTree ? this.#createWritableTable(value, location) : value,
    )
  }

  /** Returns an immutable copy of `state` for readers. It is the same object until the next change. */
  readable(state: object): object {
    if (this.isEmpty) return state

    const { changeCount } = this.journal
    const cached = this.#readableState
    if (cached?.source === state && cached.changeCount === changeCount) return cached.state

    const readable = this.#mapTables(state, (table, location) => this.#toReadableTable(table, location))
    this.#readableState = { source: state, changeCount, state: readable }
    return readable
  }

  /** Returns `state`, with each table indexed like the table at the same location in `template`. */
  indexLike<State>(template: unknown, state: State): State {
    const functionsByLocation = new Map<string, IndexFunctions | null>()
    this.#forEachTable(template, (table, location) => {
      functionsByLocation.set(location, internalsOf(table).tree.indexFunctions)
    })

    return this.#mapTables(state, (table, location) => {
      const { tree } = internalsOf(table)
      const functions = functionsByLocation.get(location) ?? null
      if (functions === null && tree.indexFunctions === null) return table

      return this.#createWritableTable(tree.indexedBy(functions), location)
    })
  }

  /** Returns `state`, in which no two tables share rows, as they do if `initial` returns one table twice. */
  separate<State>(state: State): State {
    const families = new Set<object>()

    return this.#mapTables(state, (table, location) => {
      const { tree } = internalsOf(table)
      if (families.has(tree.family)) return this.#createWritableTable(tree.copyRows(), location)

      families.add(tree.family)
      return table
    })
  }

  /** Returns the qualified names of all indexes in `state`, such as `jobs.status`. */
  listIndexes(state: unknown): string[] {
    const names: string[] = []
    this.#forEachTable(state, (table, location) => {
      for (const index of listIndexes(table)) names.push(`${location}.${index}`)
    })
    return names
  }

  listTrees(state: object): TableTree[] {
    const trees: TableTree[] = []
    this.#forEachTable(state, (table) => trees.push(internalsOf(table).tree))
    return trees
  }

  /** Makes all changes so far final, and releases the readers' copy if it is outdated. */
  finalize(): void {
    this.journal.finalize()
    if (this.#readableState?.changeCount !== this.journal.changeCount) this.#readableState = null
  }

  /** @throws {QuorateError} `BadOption` if a reducer added, moved or removed a table */
  checkLocations(state: object, oldState: object): void {
    if (!this.#hasParts) {
      checkSameTables('state', state, oldState)
      return
    }

    const oldParts = propertiesOf(oldState)
    for (const [name, part] of Object.entries(state)) {
      checkSameTables(`state.${name}`, part, oldParts[name])
    }
  }

  /** Transforms the value at every location that could hold a table. */
  #mapLocations<State>(state: State, transform: (value: unknown, location: string) => unknown): State {
    if (!this.#hasParts) return mapProperties(state, transform)

    return mapProperties(state, (part, partName) =>
      mapProperties(part, (value, name) => transform(value, `${partName}.${name}`)),
    )
  }

  #mapTables<State>(state: State, transform: (table: Table<unknown>, location: string) => unknown): State {
    return this.#mapLocations(state, (value, location) =>
      value instanceof Table ? transform(value, location) : value,
    )
  }

  #forEachTable(state: unknown, visit: (table: Table<unknown>, location: string) => void): void {
    this.#mapLocations(state, (value, location) => {
      if (value instanceof Table) visit(value, location)
      return value
    })
  }

  #createWritableTable(tree: TableTree, location: string): Table<unknown> {
    const owner = this.#owners.get(location) ?? createOwner(location, this.journal)
    this.#owners.set(location, owner)
    return tableFrom(tree, owner)
  }

  #toReadableTable(table: Table<unknown>, location: string): Table<unknown> {
    const snapshot = internalsOf(table).tree.snapshot()
    const cached = this.#readableTables.get(snapshot)
    if (cached !== undefined) return cached

    const readable = tableFrom(snapshot, createOwner(location, null))
    this.#readableTables.set(snapshot, readable)
    return readable
  }
}

/** Returns a frozen copy of a single machine's state, which shares only its tables with the original. */
function copyExceptTables(state: unknown, subject: string): unknown {
  // `frozenCopy` rejects tables, so blank them out and put them back afterwards.
  const withoutTables = mapProperties(state, (value) => (value instanceof Table ? null : value))
  const copy = frozenCopy(withoutTables, subject)

  const originals = propertiesOf(state)
  return mapProperties(copy, (value, name) => (originals[name] instanceof Table ? originals[name] : value))
}

function checkSameTables(path: string, newState: unknown, oldState: unknown): void {
  if (newState === oldState) return

  const newValues = propertiesOf(newState)
  const oldValues = propertiesOf(oldState)

  for (const [name, value] of Object.entries(newValues)) {
    if (value instanceof Table && value !== oldValues[name]) {
      badOption(
        `A reducer put a Table at ${path}.${name}, which only initial and migrate can do. Copy its entries instead`,
      )
    }
  }

  for (const [name, value] of Object.entries(oldValues)) {
    if (value instanceof Table && value !== newValues[name]) {
      badOption(
        `A reducer removed the Table at ${path}.${name}. Call its clear() instead, or remove it in migrate`,
      )
    }
  }
}

/** @param journal records the table's changes. Without one, the table is read-only */
function createOwner(location: string, journal: TableJournal | null): TableOwner {
  const path = `state.${location}`

  return {
    path,
    assertWritable() {
      if (journal === null || !journal.isWritable) {
        badOption(
          `Only the machine's reducers can write into ${path}, while they run. Submit a command that does it`,
        )
      }
    },
    record: (undo) => journal?.record(undo),
  }
}

/** Returns a frozen copy with transformed properties, or `state` itself if no property changes. */
function mapProperties<State>(state: State, transform: (value: unknown, name: string) => unknown): State {
  const properties = propertiesOf(state)
  const entries = Object.entries(properties).map(([name, value]) => [name, transform(value, name)] as const)

  const isUnchanged = entries.every(([name, value]) => value === properties[name])
  if (isUnchanged) return state

  const copy = Object.create(localPrototype(state as object))
  for (const [name, value] of entries) setProperty(copy, name, value)
  return Object.freeze(copy)
}

/** Only a plain object can hold tables, so any other state is treated as having no properties. */
function propertiesOf(state: unknown): Readonly<Record<string, unknown>> {
  if (typeof state !== 'object' || state === null) return {}

  const prototype = localPrototype(state)
  const isPlainObject = prototype === Object.prototype || prototype === null
  return isPlainObject ? (state as Record<string, unknown>) : {}
}
