// Lets operators browse a machine's state as a tree.
//
// A part is any value in that tree, and is addressed by a path of names such as
// `['store', 'keys', 'app/size']`. The children of tables, maps and objects are named by their keys, and
// those of arrays and sets by their positions. A map key that is not a string is written as JSON.

import type { StatePart } from '@quorate/client'
import { Table } from '@quorate/core'
import { asJson } from '@quorate/core/internal/tools'

/** Stands for a part that does not exist, as opposed to one whose value is `undefined`. */
export const missingPart = Symbol('missingPart')

/** Values are truncated to this many characters. */
export const valueLengthMax = 200_000

const previewLengthMax = 200

type Child = readonly [name: string, value: unknown]
type ChildPreview = NonNullable<StatePart['entries']>[number]

/** Returns the part at `path`, or `missingPart`. An unchanged part is the same object in later states. */
export function findPart(state: unknown, path: readonly string[]): unknown {
  let part = state

  for (const name of path) {
    part = findChild(part, name)

    // Stopping early matters, because the path may be long and a search resolves it for every log entry.
    if (part === missingPart) break
  }

  return part
}

function findChild(part: unknown, name: string): unknown {
  if ((part instanceof Table || part instanceof Map) && part.has(name)) return part.get(name)
  if (isObjectOrArray(part)) return Object.hasOwn(part, name) ? Reflect.get(part, name) : missingPart

  // Positions in a set and non-string keys in a map cannot be looked up directly.
  if (part instanceof Map || part instanceof Set) {
    for (const [childName, child] of listChildren(part)) {
      if (childName === name) return child
    }
  }

  return missingPart
}

/** Describes a part, with previews of up to `limit` children that follow the child named `after`. */
export function describePart(
  part: unknown,
  after: string | undefined,
  limit: number,
): Omit<StatePart, 'index'> {
  const summary = { kind: classify(part), size: countChildren(part), after: null }
  if (summary.kind === 'none') return summary
  if (summary.kind === 'value') return { ...summary, value: asJson(part, valueLengthMax) }

  const entries: ChildPreview[] = []
  for (const [key, child] of listChildrenAfter(part as object, after)) {
    if (entries.length === limit) return { ...summary, entries, after: entries.at(-1)?.key ?? null }

    const preview = JSON.stringify(asJson(child, previewLengthMax))
    entries.push({ key, kind: classify(child), size: countChildren(child), preview })
  }

  return { ...summary, entries }
}

function classify(part: unknown): StatePart['kind'] {
  if (part === missingPart) return 'none'
  if (part instanceof Table || part instanceof Map) return 'table'
  if (part instanceof Set || Array.isArray(part)) return 'list'
  if (part instanceof Date || part instanceof Uint8Array) return 'value'
  return typeof part === 'object' && part !== null ? 'object' : 'value'
}

function isObjectOrArray(part: unknown): part is object {
  return Array.isArray(part) || classify(part) === 'object'
}

/** Returns `null` for a part that cannot have children. */
function countChildren(part: unknown): number | null {
  if (part instanceof Table || part instanceof Map || part instanceof Set) return part.size
  return isObjectOrArray(part) ? Object.keys(part).length : null
}

function listChildren(part: object): Iterable<Child> {
  if (part instanceof Table) return part
  if (part instanceof Map) return [...part].map(([key, child]) => [formatMapKey(key), child])
  if (part instanceof Set) return Object.entries([...part])
  return Object.entries(part)
}

function formatMapKey(key: unknown): string {
  return typeof key === 'string' ? key : JSON.stringify(asJson(key))
}

function* listChildrenAfter(part: object, after: string | undefined): Iterable<Child> {
  // A table can seek to a key, whereas anything else has to be scanned from the start.
  const children = part instanceof Table ? part.range({ from: after ?? '' }) : listChildren(part)
  let isPastCursor = after === undefined

  for (const child of children) {
    if (isPastCursor) yield child

    const [name] = child
    if (name === after) isPastCursor = true
  }
}
