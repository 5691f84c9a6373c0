// A tree of the replicated state after an entry of the log, and the entries that changed a selected part.

import type { ServiceError, StatePart } from '@quorate/client'
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { nodes, status, useQuery } from '../../group/group.ts'
import { linkTo, show } from '../../shared/address.ts'
import { Changes, Problem } from '../../shared/components.tsx'
import { brief, full, number } from '../../shared/format.ts'
import { untag } from '../../shared/plain-values.ts'
import { Rows } from '../../shared/rows.tsx'

/** A part of the state after an entry of the log. An empty path means the whole state. */
interface Place {
  readonly index: number
  readonly path: readonly string[]
}

export function StateAt({ index, path }: Place): JSX.Element {
  return (
    <>
      <EntryChoice index={index} path={path} />
      <StateTree index={index} path={path} />
      {path.length > 0 && <Part key={idOf(path)} index={index} path={path} />}
    </>
  )
}

/** Selects the entry whose state is shown. */
function EntryChoice({ index, path }: Place): JSX.Element {
  const report = status.value
  const last = report?.nodes.find(({ node }) => node === report.node)?.applied ?? index
  const first = report?.first ?? index
  const go = (to: number): void => {
    if (to >= first && to <= last) show(linkTo('log', to, ...path), true)
  }
  return (
    <div class="timeline">
      <h3>State after this entry</h3>
      <button type="button" aria-label="Entry before" disabled={index <= first} onClick={() => go(index - 1)}>
        ‹
      </button>
      <input
        type="range"
        aria-label="Entry"
        min={first}
        max={last}
        value={index}
        aria-valuetext={`Entry ${index}`}
        onInput={({ currentTarget }) => go(Number(currentTarget.value))}
      />
      <button type="button" aria-label="Entry after" disabled={index >= last} onClick={() => go(index + 1)}>
        ›
      </button>
    </div>
  )
}

type StateEntry = NonNullable<StatePart['entries']>[number]

interface StateRow extends StateEntry {
  readonly path: readonly string[]
  readonly isOpen: boolean
}

const pageSize = 200

/** Cached responses by input. They stay valid, because the state after an entry never changes. */
const loaded = new Map<string, Promise<StatePart>>()
const loadedMax = 500

/** Clears the cache. Must be called when the log may have been replaced by a different one. */
export const forgetStates = (): void => loaded.clear()

function partAt(index: number, path: readonly string[], after: string | null): Promise<StatePart> {
  const input = { index, path, limit: pageSize, after: after ?? undefined }
  const key = JSON.stringify(input)
  const part = loaded.get(key) ?? nodes.query(({ admin }) => admin.query.logState, input)
  loaded.set(key, part)
  part.catch(() => loaded.delete(key))
  if (loaded.size > loadedMax) loaded.delete(loaded.keys().next().value as string)
  return part
}

const idOf = (path: readonly string[]): string => JSON.stringify(path)

/** Number of pages to show of each open branch. The keys come from `idOf`. */
type Open = ReadonlyMap<string, number>

/**
 * Returns the rows below `path` and in its open branches. An incomplete branch ends with the row “Show more
 * …”.
 */
async function rowsAt(index: number, path: readonly string[], open: Open): Promise<StateRow[]> {
  const rows: StateRow[] = []
  let after: string | null = null
  for (let page = open.get(idOf(path)) ?? 1; page > 0; page--) {
    const part: StatePart = await partAt(index, path, after)
    for (const entry of part.entries ?? []) {
      const own = [...path, entry.key]
      const isOpen = entry.kind !== 'value' && open.has(idOf(own))
      rows.push({ ...entry, path: own, isOpen })
      if (isOpen) rows.push(...(await rowsAt(index, own, open)))
    }
    after = part.after
    if (after === null) return rows
  }
  return [
    ...rows,
    { key: moreKey, kind: 'none', size: null, preview: '', path: [...path, moreKey], isOpen: false },
  ]
}

const moreKey = 'Show more …'

interface Shown {
  readonly index: number
  readonly rows: readonly StateRow[]
  /** Ids (see `idOf`) of the rows that changed since the previously shown entry. */
  readonly changed: ReadonlySet<string>
  readonly error?: ServiceError
}

function differing(before: readonly StateRow[], rows: readonly StateRow[]): ReadonlySet<string> {
  if (before.length === 0) return new Set()
  const previews = new Map(before.map(({ path, preview }) => [idOf(path), preview]))
  return new Set(
    rows.filter(({ path, preview }) => previews.get(idOf(path)) !== preview).map(({ path }) => idOf(path)),
  )
}

function StateTree({ index, path }: Place): JSX.Element {
  const [open, setOpen] = useState<Open>(
    () => new Map(path.map((_, length) => [idOf(path.slice(0, length)), 1])),
  )
  const [shown, setShown] = useState<Shown>({ index, rows: [], changed: new Set() })
  useEffect(() => {
    let isOver = false
    const update = (next: Pick<Shown, 'rows' | 'error'>): void =>
      setShown((before) => {
        if (isOver) return before
        return {
          ...next,
          index,
          changed: before.index === index ? before.changed : differing(before.rows, next.rows),
        }
      })
    rowsAt(index, [], open).then(
      (rows) => update({ rows }),
      (error) => update({ rows: [], error }),
    )
    return () => {
      isOver = true
    }
  }, [index, open])
  const select = ({ path: own, kind }: StateRow): void => {
    const parent = idOf(own.slice(0, -1))
    if (kind === 'none') setOpen(new Map(open).set(parent, (open.get(parent) ?? 1) + 1))
    else show(linkTo('log', index, ...own), true)
  }
  const toggle = ({ path: own }: StateRow): void => {
    const next = new Map(open)
    if (!next.delete(idOf(own))) next.set(idOf(own), 1)
    setOpen(next)
  }
  return (
    <>
      <Problem error={shown.error} />
      {shown.rows.length > 0 && (
        <Rows
          label="State"
          empty=""
          items={shown.rows}
          keyOf={(row) => idOf(row.path)}
          selected={path.length === 0 ? null : idOf(path)}
          branchOf={({ path: own, kind, isOpen }) => ({
            level: own.length,
            isOpen: kind === 'value' || kind === 'none' ? null : isOpen,
          })}
          onSelect={select}
          onToggle={toggle}
        >
          {(row) => (
            <span class={shown.changed.has(idOf(row.path)) ? 'state-row changed' : 'state-row'}>
              <span class="name">{row.key}</span>
              <span class="value">{describeRow(row)}</span>
            </span>
          )}
        </Rows>
      )}
    </>
  )
}

function describeRow({ kind, size, preview, isOpen }: StateRow): string {
  if (kind === 'table') return size === 1 ? '1 row' : `${number(size ?? 0)} rows`
  if (isOpen) return number(size ?? 0)
  return kind === 'none' ? '' : brief(untag(JSON.parse(preview)))
}

/** One part of the state, and the entries that changed it. */
function Part({ index, path }: Place): JSX.Element {
  const { data, error } = useQuery(({ admin }) => admin.query.logState, { index, path })
  return (
    <section class="part">
      <h3>{path.at(-1)}</h3>
      <Problem error={error} />
      {data?.kind === 'value' && <pre>{full(untag(data.value))}</pre>}
      <h4>Changed by</h4>
      <Changes path={path} before={index + 1} revision={index} />
    </section>
  )
}
