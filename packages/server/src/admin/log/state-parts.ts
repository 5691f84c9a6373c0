// Parts of a machine's state, found by the names on the way to them, such as `['store', 'keys', 'app/size']`.

import type { StatePart } from '@quorate/client'
import { Table } from '@quorate/core'
import { asJson } from '@quorate/core/internal/tools'

/** Stands for a part that does not exist. */
export const nothing = Symbol('nothing')

/** Values are shortened to this many characters. */
export const valueLengthMax = 200_000

const previewLengthMax = 200

/** Returns a part of a state, or `nothing`. An unchanged part is the same object in later states. */
export function partAt(state: unknown, path: readonly string[]): unknown {
  let part = state
  for (const name of path) {
    part = childOf(part, name)
    // Stop early: the path may have thousands of further names, and a search calls this function for each log
    // entry.
    if (part === nothing) break
  }
  return part
}

function childOf(part: unknown, name: string): unknown {
  if ((part instanceof Table || part instanceof Map) && part.has(name)) return part.get(name)
  if (Array.isArray(part) || kindOf(part) === 'object') {
    return Object.hasOwn(part as object, name) ? Reflect.get(part as object, name) : nothing
  }
  // The name of a set's item is its position. The name of a map's key is its JSON, unless the key is a
  // string.
  if (part instanceof Map || part instanceof Set) {
    for (const [key, child] of childrenOf(part)) if (key === name) return child
  }
  return nothing
}

/** Describes a part, and up to `limit` of the parts in it, starting after the name `after`. */
export function describePart(
  part: unknown,
  after: string | undefined,
  limit: number,
): Omit<StatePart, 'index'> {
  const described = { kind: kindOf(part), size: sizeOf(part), after: null }
  if (described.kind === 'none') return described
  if (described.kind === 'value') return { ...described, value: asJson(part, valueLengthMax) }
  const entries: NonNullable<StatePart['entries']>[number][] = []
  for (const [key, child] of childrenAfter(part as object, after)) {
    if (entries.length === limit) return { ...described, entries, after: entries.at(-1)?.key ?? null }
    const preview = JSON.stringify(asJson(child, previewLengthMax))
    entries.push({ key, kind: kindOf(child), size: sizeOf(child), preview })
  }
  return { ...described, entries }
}

function kindOf(part: unknown): StatePart['kind'] {
  if (part === nothing) return 'none'
  if (part instanceof Table || part instanceof Map) return 'table'
  if (part instanceof Set || Array.isArray(part)) return 'list'
  const isValue =
    typeof part !== 'object' || part === null || part instanceof Date || part instanceof Uint8Array
  return isValue ? 'value' : 'object'
}

function sizeOf(part: unknown): number | null {
  if (part instanceof Table || part instanceof Map || part instanceof Set) return part.size
  return kindOf(part) === 'object' || Array.isArray(part) ? Object.keys(part as object).length : null
}

type Child = readonly [name: string, child: unknown]

function childrenOf(part: object): Iterable<Child> {
  if (part instanceof Table) return part
  if (part instanceof Map) return [...part].map(([key, child]) => [nameOf(key), child])
  return Object.entries(part instanceof Set ? [...part] : part)
}

const nameOf = (key: unknown): string => (typeof key === 'string' ? key : JSON.stringify(asJson(key)))

function* childrenAfter(part: object, after: string | undefined): Iterable<Child> {
  const children = part instanceof Table ? part.range({ from: after ?? '' }) : childrenOf(part)
  let isAfter = after === undefined
  for (const child of children) {
    if (isAfter) yield child
    else isAfter = child[0] === after
  }
}
