// The tables of a machine's state. Each is a property at the top level of the state or, in a combined
// machine, of a part's state. Reducers write into the tables directly, and must leave them in their places.
// Readers and snapshots get a copy of the state, in which the tables never change.

import { badOption } from '../../errors.ts'
import { localPrototype } from '../../realms.ts'
import { setProperty } from '../data/decode.ts'
import { frozenCopy } from '../data/frozen-copy.ts'
import { TableJournal } from '../data/journal.ts'
import { internalsOf, Table, type TableOwner, tableFrom } from './table.ts'
import type { IndexFunctions } from './table-indexes.ts'
import { TableTree } from './table-tree.ts'

/**
 * The last copy for readers. It is up to date as long as `source` is the machine's state, and `changeCount`
 * equals that of the journal.
 */
interface ReadableState {
  readonly source: object
  readonly changeCount: number
  readonly state: object
}

export class StateTables {
  readonly journal: TableJournal = new TableJournal()
  readonly #hasParts: boolean
  /** Owners of the tables, by place. */
  readonly #owners = new Map<string, TableOwner>()
  /** Tables for readers, by tree. Each tree has only one, so that `subscribe` can compare tables by `===`. */
  readonly #readableTables = new WeakMap<TableTree, Table<unknown>>()
  #readableState: ReadableState | null = null

  constructor(hasParts: boolean) {
    this.#hasParts = hasParts
  }

  /** True if the state has never had a table. */
  get isEmpty(): boolean {
    return this.#owners.size === 0
  }

  /**
   * Returns a copy of a state that `initial` or `migrate` returned. Reducers can write into the copy's
   * tables.
   */
  adopt(given: unknown, what: string): unknown {
    const copy = this.#hasParts
      ? mapProperties(given, (part, name) => copyOfState(part, `${what} of ${name}`))
      : copyOfState(given, what)
    return this.#mapTables(copy, (table, place) =>
      tableFrom(internalsOf(table).tree.copy(), this.#owner(place)),
    )
  }

  /** Returns the state of a snapshot, with tables in place of their trees. */
  restore(saved: unknown): unknown {
    this.#readableState = null
    return this.#map(saved, (value, place) =>
      value instanceof TableTree ? tableFrom(value, this.#owner(place)) : value,
    )
  }

  /**
   * Returns `state` with trees in place of its tables, for a snapshot. Later changes do not affect the
   * result.
   */
  save(state: object): object {
    if (this.isEmpty) return state
    return this.#mapTables(state, (table) => internalsOf(table).tree.snapshot())
  }

  /** Returns an immutable copy of `state` for readers. It is the same object until the next change. */
  readable(state: object): object {
    if (this.isEmpty) return state
    const { changeCount } = this.journal
    if (this.#readableState?.source !== state || this.#readableState.changeCount !== changeCount) {
      const readable = this.#mapTables(state, (table, place) => this.#readableTable(table, place))
      this.#readableState = { source: state, changeCount, state: readable }
    }
    return this.#readableState.state
  }

  /** Returns `state`, with each table indexed like the one at the same place in `from`. */
  indexLike<State>(from: unknown, state: State): State {
    const models = new Map<string, IndexFunctions | null>()
    this.#mapTables(from, (table, place) => {
      models.set(place, internalsOf(table).tree.indexFunctions)
      return table
    })
    return this.#mapTables(state, (table, place) => {
      const { tree } = internalsOf(table)
      const functions = models.get(place) ?? null
      if (functions === null && tree.indexFunctions === null) return table
      return tableFrom(tree.indexedBy(functions), this.#owner(place))
    })
  }

  /** Returns the indexes of the tables in `state`, such as `jobs.status`. */
  listIndexes(state: unknown): string[] {
    const indexes: string[] = []
    this.#mapTables(state, (table, place) => {
      for (const name of Object.keys(internalsOf(table).tree.indexFunctions ?? {})) {
        indexes.push(`${place}.${name}`)
      }
      return table
    })
    return indexes
  }

  listTrees(state: object): TableTree[] {
    const trees: TableTree[] = []
    this.#mapTables(state, (table) => {
      trees.push(internalsOf(table).tree)
      return table
    })
    return trees
  }

  /** Makes all changes so far final, and releases the readers' state if it is outdated. */
  finalize(): void {
    this.journal.finalize()
    if (this.#readableState?.changeCount !== this.journal.changeCount) this.#readableState = null
  }

  /** @throws {QuorateError} `BadOption`: a reducer has added, moved or removed a table */
  checkPlaces(state: object, before: object): void {
    const partsBefore = propertiesOf(before)
    if (this.#hasParts) {
      for (const [name, part] of Object.entries(state)) checkTables(`state.${name}`, part, partsBefore[name])
    } else {
      checkTables('state', state, before)
    }
  }

  /**
   * Replaces the value at each place that can have a table, such as `jobs`, or `cron.jobs` in a combined
   * machine.
   */
  #map<State>(state: State, change: (value: unknown, place: string) => unknown): State {
    if (!this.#hasParts) return mapProperties(state, change)
    return mapProperties(state, (part, name) =>
      mapProperties(part, (value, property) => change(value, `${name}.${property}`)),
    )
  }

  #mapTables<State>(state: State, change: (table: Table<unknown>, place: string) => unknown): State {
    return this.#map(state, (value, place) => (value instanceof Table ? change(value, place) : value))
  }

  #owner(place: string): TableOwner {
    const owner = this.#owners.get(place) ?? ownerOf(`state.${place}`, this.journal)
    this.#owners.set(place, owner)
    return owner
  }

  #readableTable(table: Table<unknown>, place: string): Table<unknown> {
    const tree = internalsOf(table).tree.snapshot()
    const readable = this.#readableTables.get(tree) ?? tableFrom(tree, ownerOf(`state.${place}`, null))
    this.#readableTables.set(tree, readable)
    return readable
  }
}

/**
 * Returns a frozen copy of the state of a machine that is not combined. The copy contains the same tables.
 */
function copyOfState(given: unknown, what: string): unknown {
  const rest = mapProperties(given, (value) => (value instanceof Table ? null : value))
  const copy = frozenCopy(rest, what)
  const values = propertiesOf(given)
  return mapProperties(copy, (value, name) => (values[name] instanceof Table ? values[name] : value))
}

function checkTables(path: string, state: unknown, before: unknown): void {
  if (state === before) return
  const values = propertiesOf(state)
  const valuesBefore = propertiesOf(before)
  for (const [name, value] of Object.entries(values)) {
    if (value instanceof Table && value !== valuesBefore[name]) {
      badOption(
        `A reducer put a Table at ${path}.${name}, which only initial and migrate can do. Copy its entries instead`,
      )
    }
  }
  for (const [name, value] of Object.entries(valuesBefore)) {
    if (value instanceof Table && value !== values[name]) {
      badOption(
        `A reducer removed the Table at ${path}.${name}. Call its clear() instead, or remove it in migrate`,
      )
    }
  }
}

/** @param journal records changes of the table; `null` makes the table read-only */
function ownerOf(path: string, journal: TableJournal | null): TableOwner {
  return {
    path,
    assertWritable() {
      if (journal === null || !journal.isWritable) {
        badOption(
          `Only the machine's reducers can write into ${path}, while they run. Submit a command that does it`,
        )
      }
    },
    note: (undo) => journal?.note(undo),
  }
}

/** Returns a frozen copy with changed properties, or `state` itself if `change` changes none. */
function mapProperties<State>(state: State, change: (part: unknown, name: string) => unknown): State {
  const parts = propertiesOf(state)
  const changed = Object.entries(parts).map(([name, part]) => [name, change(part, name)] as const)
  if (changed.every(([name, part]) => part === parts[name])) return state
  const copy = Object.create(localPrototype(state as object))
  for (const [name, part] of changed) setProperty(copy, name, part)
  return Object.freeze(copy)
}

/**
 * Returns the properties of a plain object. Other states cannot have tables, so the result is `{}` for them.
 */
function propertiesOf(state: unknown): Readonly<Record<string, unknown>> {
  if (typeof state !== 'object' || state === null) return {}
  const prototype = localPrototype(state)
  return prototype === Object.prototype || prototype === null ? (state as Record<string, unknown>) : {}
}
