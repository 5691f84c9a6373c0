// Browses the replicated state as it was after a given log entry. The state appears as a tree whose branches
// are loaded on demand, and selecting a part of it lists the entries that changed that part.

import type { ServiceError, StatePart } from '@quorate/client'
import { decodeStoreKey, storePart, toReadable } from '@quorate/client/internal'
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { nodes, status } from '../../group/group.ts'
import { useQuery } from '../../group/hooks.ts'
import { linkTo, navigate } from '../../shared/address.ts'
import { ErrorMessage } from '../../shared/components.tsx'
import { formatBrief, formatFull, formatNumber } from '../../shared/format.ts'
import { Rows } from '../../shared/rows.tsx'
import { StateChanges } from '../../shared/state-changes.tsx'
import { KeyAtEntry } from './key-at-entry.tsx'

/** A part of the state after a log entry. An empty path means the whole state. */
interface StateLocation {
  readonly index: number
  readonly path: readonly string[]
}

export function StateAt({ index, path }: StateLocation): JSX.Element {
  const storeKey = findStoreKey(path)

  return (
    <>
      <h3>State after this entry</h3>
      <StateTree index={index} path={path} />
      {storeKey !== null && <KeyAtEntry index={index} name={storeKey} row={path[2] as string} />}
      {storeKey === null && path.length > 0 && <PartDetails key={toPathId(path)} index={index} path={path} />}
    </>
  )
}

/** Selects the entry to show. It stands above everything whose height depends on the entry, so that it stays put. */
export function EntrySlider({ index, path }: StateLocation): JSX.Element {
  const report = status.value
  const lastIndex = report?.nodes.find(({ node }) => node === report.node)?.applied ?? index
  const firstIndex = report?.first ?? index

  const goTo = (target: number): void => {
    if (target >= firstIndex && target <= lastIndex) {
      navigate(linkTo('log', target, ...path), { replace: true })
    }
  }

  return (
    <div class="timeline">
      <button
        type="button"
        aria-label="Entry before"
        data-repeatable
        disabled={index <= firstIndex}
        onClick={() => goTo(index - 1)}
      >
        ‹
      </button>
      <input
        type="range"
        aria-label="Entry"
        min={firstIndex}
        max={lastIndex}
        value={index}
        aria-valuetext={`Entry ${index}`}
        onInput={({ currentTarget }) => goTo(Number(currentTarget.value))}
      />
      <button
        type="button"
        aria-label="Entry after"
        data-repeatable
        disabled={index >= lastIndex}
        onClick={() => goTo(index + 1)}
      >
        ›
      </button>
    </div>
  )
}

type StateChild = NonNullable<StatePart['entries']>[number]

interface StateRow extends StateChild {
  readonly path: readonly string[]
  readonly isOpen: boolean
}

const pageSize = 200

const showMoreLabel = 'Show more …'

/** Responses by node and input. They stay valid because the state after an entry never changes. */
const cache = new Map<string, Promise<StatePart>>()
const cacheSizeMax = 500

/** Must be called whenever the log may have been replaced by a different one. */
export function clearStateCache(): void {
  cache.clear()
}

function fetchPage({ index, path }: StateLocation, after: string | null): Promise<StatePart> {
  const input = { index, path, limit: pageSize, after: after ?? undefined }
  const cacheKey = JSON.stringify([nodes.url.peek(), input])

  const response = cache.get(cacheKey) ?? nodes.query(({ admin }) => admin.query.logState, input)
  cache.set(cacheKey, response)
  response.catch(() => cache.delete(cacheKey))

  if (cache.size > cacheSizeMax) {
    const oldestKey = cache.keys().next().value as string
    cache.delete(oldestKey)
  }

  return response
}

const toPathId = (path: readonly string[]): string => JSON.stringify(path)

/** The number of pages to show for each open branch, by path ID. */
type OpenBranches = ReadonlyMap<string, number>

/**
 * Loads the rows below `path`, including those of open branches. An incomplete branch ends with a row of the
 * kind `none`, which offers to show more.
 */
async function loadRows({ index, path }: StateLocation, openBranches: OpenBranches): Promise<StateRow[]> {
  const pageCount = openBranches.get(toPathId(path)) ?? 1
  const rows: StateRow[] = []
  let after: string | null = null

  for (let pageIndex = 0; pageIndex < pageCount; pageIndex++) {
    const page: StatePart = await fetchPage({ index, path }, after)
    for (const child of page.entries ?? []) {
      const childPath = [...path, child.key]
      const isOpen = child.kind !== 'value' && openBranches.has(toPathId(childPath))
      rows.push({ ...child, path: childPath, isOpen })

      if (isOpen) {
        const descendants = await loadRows({ index, path: childPath }, openBranches)
        for (const descendant of descendants) rows.push(descendant)
      }
    }

    after = page.after
    if (after === null) return rows
  }

  rows.push({
    key: showMoreLabel,
    kind: 'none',
    size: null,
    preview: '',
    path: [...path, showMoreLabel],
    isOpen: false,
  })
  return rows
}

interface LoadedTree {
  readonly index: number
  readonly rows: readonly StateRow[]

  /** Path IDs of the rows that changed since the previously shown entry. */
  readonly changed: ReadonlySet<string>

  readonly error?: ServiceError
}

function findChangedRows(oldRows: readonly StateRow[], newRows: readonly StateRow[]): ReadonlySet<string> {
  if (oldRows.length === 0) return new Set()

  const oldPreviews = new Map(oldRows.map(({ path, preview }) => [toPathId(path), preview]))
  const changedRows = newRows.filter(({ path, preview }) => oldPreviews.get(toPathId(path)) !== preview)
  return new Set(changedRows.map(({ path }) => toPathId(path)))
}

/** Loads the tree after entry `index`. The previous tree stays on screen until the new one is complete. */
function useLoadedTree(index: number, openBranches: OpenBranches): LoadedTree {
  const [tree, setTree] = useState<LoadedTree>({ index, rows: [], changed: new Set() })

  useEffect(() => {
    let isCancelled = false

    const update = (result: Pick<LoadedTree, 'rows' | 'error'>): void => {
      setTree((previous) => {
        if (isCancelled) return previous

        const isSameEntry = previous.index === index
        const changed = isSameEntry ? previous.changed : findChangedRows(previous.rows, result.rows)
        return { ...result, index, changed }
      })
    }

    loadRows({ index, path: [] }, openBranches).then(
      (rows) => update({ rows }),
      (error) => update({ rows: [], error }),
    )

    return () => {
      isCancelled = true
    }
  }, [index, openBranches, nodes.url.value])

  return tree
}

/** Returns the branches that lead to `path`, with one page each. */
function branchesLeadingTo(path: readonly string[]): OpenBranches {
  const ancestors = path.map((_, depth) => path.slice(0, depth))
  return new Map(ancestors.map((ancestor) => [toPathId(ancestor), 1]))
}

function StateTree({ index, path }: StateLocation): JSX.Element {
  const [openBranches, setOpenBranches] = useState(() => branchesLeadingTo(path))
  const tree = useLoadedTree(index, openBranches)

  const select = (row: StateRow): void => {
    if (row.kind === 'none') {
      const parentId = toPathId(row.path.slice(0, -1))
      const pageCount = openBranches.get(parentId) ?? 1
      setOpenBranches(new Map(openBranches).set(parentId, pageCount + 1))
    } else {
      navigate(linkTo('log', index, ...row.path), { replace: true })
    }
  }

  const toggle = (row: StateRow): void => {
    const id = toPathId(row.path)
    const branches = new Map(openBranches)
    if (branches.has(id)) {
      branches.delete(id)
    } else {
      branches.set(id, 1)
    }

    setOpenBranches(branches)
  }

  return (
    <>
      <ErrorMessage error={tree.error} />
      {tree.rows.length > 0 && (
        <Rows
          label="State"
          empty=""
          items={tree.rows}
          keyOf={(row) => toPathId(row.path)}
          selected={path.length === 0 ? null : toPathId(path)}
          branchOf={({ path: rowPath, kind, isOpen }) => ({
            level: rowPath.length,
            isOpen: kind === 'value' || kind === 'none' ? null : isOpen,
          })}
          onSelect={select}
          onToggle={toggle}
        >
          {(row) => (
            <span class={tree.changed.has(toPathId(row.path)) ? 'state-row changed' : 'state-row'}>
              <span class="name">{findStoreKey(row.path) ?? row.key}</span>
              <span class="value">{describeRow(row)}</span>
            </span>
          )}
        </Rows>
      )}
    </>
  )
}

/** Returns the key if `path` is a row in one of the store's tables of keys, and otherwise `null`. */
function findStoreKey([part, table, key, ...rest]: readonly string[]): string | null {
  const isKeyTable = part === storePart && (table === 'keys' || table === 'deleted')
  return isKeyTable && key !== undefined && rest.length === 0 ? decodeStoreKey(key) : null
}

function describeRow({ kind, size, preview, isOpen, path }: StateRow): string {
  if (kind === 'table') return size === 1 ? '1 row' : `${formatNumber(size ?? 0)} rows`
  if (isOpen) return formatNumber(size ?? 0)

  // The row of a key only points to its latest change.
  if (kind === 'none' || findStoreKey(path) !== null) return ''
  return formatBrief(toReadablePart(path, JSON.parse(preview)))
}

/** Keeps the part's name with it during the conversion, because the name tells whether it is a key or a value. */
function toReadablePart(path: readonly string[], value: unknown): unknown {
  const name = path.at(-1) === 'key' || path.at(-1) === 'value' ? 'value' : 'part'
  return Reflect.get(toReadable(path[0] ?? null, { [name]: value }) as object, name)
}

/** One part of the state, and the entries that changed it. */
function PartDetails({ index, path }: StateLocation): JSX.Element {
  const { data, error } = useQuery(({ admin }) => admin.query.logState, { index, path })

  return (
    <section class="part">
      <h3>{path.at(-1)}</h3>
      <ErrorMessage error={error} />
      {data?.kind === 'value' && <pre>{formatFull(toReadablePart(path, data.value))}</pre>}
      <h4>Changed by</h4>
      <StateChanges path={path} before={index + 1} refreshKey={index} />
    </section>
  )
}
