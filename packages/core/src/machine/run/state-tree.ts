// Keeps the state a *tree*, in which no object is in two places, nor shared with a table's row or with the
// application. A snapshot restores such an object as two, so after `state.current = state.players[1]`,
// `players.indexOf(state.current)` would depend on whether a replica had restarted.
//
// The new state is compared with the old one, place by place. Three kinds of objects cannot be shared, and stay:
//
// - an object that was in the same place before;
// - an item that has only moved within its array, so that `shift` and `sort` copy nothing;
// - immer's modified copy of the container that was in that place. Only its changed keys are visited, so a write
//   to a large Map does not copy the Map a second time.
//
// Every other object is copied, even a new one, because the application may still hold it. That also drops what a
// snapshot would not keep, such as a getter, or the rest of a byte array's buffer.

import { freeze } from 'immer'
import { setProperty } from '../data/decode.ts'
import { isGuarded } from '../determinism/guard.ts'
import { isMutable, pinBytes, protectMutables, registerMutables } from '../determinism/mutable-values.ts'
import { Table } from '../tables/table.ts'
import type { DraftChange } from './draft-check.ts'

type Changes = ReadonlyMap<unknown, DraftChange>
type Fields = Record<string, unknown>

/**
 * Returns a frozen tree that equals `value`.
 *
 * @param value a state that `checkState` has accepted, or a part of it
 * @param before the tree that was in its place, if any
 * @param changes immer's modified copies in `value`. They are not frozen yet, and are updated in place
 */
export function toTree(value: unknown, before?: unknown, changes: Changes = new Map()): unknown {
  if (value === before || !isObject(value) || value instanceof Table) return value
  if (isMutable(value)) return copyMutable(value)

  const change = changes.get(value)
  const isOwned = change !== undefined && change.base === before
  const container = isOwned ? value : copyContainer(value)
  const keys = isOwned ? change.keys : null

  // A later call that stores the same object again, such as a module's constant, must not be able to modify it.
  if (change === undefined) freeze(value)

  if (Array.isArray(container)) {
    separateItems(container, keys ?? container.keys(), Array.isArray(before) ? before : [], changes)
  } else if (container instanceof Map) {
    separateValues(container, keys ?? container.keys(), before instanceof Map ? before : null, changes)
  } else if (!(container instanceof Set)) {
    separateFields(container as Fields, keys ?? Object.keys(container), before, changes)
  }

  return freeze(container)
}

function separateItems(items: unknown[], keys: Iterable<unknown>, old: unknown[], changes: Changes): void {
  const indexes = [...keys].filter((index) => isObject(items[index as number])) as number[]

  // An old item may take one new index, if it has left its own. The search is skipped for a plain `push`.
  const mayHaveMoved = indexes.some(
    (index) => Object.isFrozen(items[index]) || isMutable(items[index] as object),
  )
  const leftOver = mayHaveMoved ? new Set(old.filter((item, index) => item !== items[index])) : null
  const replaced = indexes.filter((index) => items[index] !== old[index] && !leftOver?.delete(items[index]))

  for (const index of replaced) {
    // An old item that has moved takes its children along.
    const hasMoved = leftOver !== null && !leftOver.has(old[index])
    items[index] = toTree(items[index], hasMoved ? undefined : old[index], changes)
  }
}

function separateValues(
  map: Map<unknown, unknown>,
  keys: Iterable<unknown>,
  old: ReadonlyMap<unknown, unknown> | null,
  changes: Changes,
): void {
  for (const key of keys) {
    const value = map.get(key)
    if (isObject(value)) map.set(key, toTree(value, old?.get(key), changes))
  }
}

function separateFields(fields: Fields, keys: Iterable<unknown>, old: unknown, changes: Changes): void {
  for (const key of keys as Iterable<string>) {
    const value = fields[key]
    if (!isObject(value) || !Object.hasOwn(fields, key)) continue

    const before = isObject(old) && Object.hasOwn(old, key) ? (old as Fields)[key] : undefined
    setProperty(fields, key, toTree(value, before, changes))
  }
}

function copyContainer(container: object): object {
  if (Array.isArray(container)) return [...container]
  if (container instanceof Map) return new Map(container)
  if (container instanceof Set) return new Set(container)
  return Object.getPrototypeOf(container) === null ? { __proto__: null, ...container } : { ...container }
}

function copyMutable(mutable: Date | Uint8Array): Date | Uint8Array {
  const copy = mutable instanceof Date ? new Date(mutable.getTime()) : new Uint8Array(mutable)

  protectMutables(copy)
  pinBytes(copy)
  if (isGuarded()) registerMutables(copy)
  return copy
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null
}
