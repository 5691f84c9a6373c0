// The console looks behind proxies. So for a draft, it would print immer's internals instead of the data.

import { isMap, isSet, localPrototype } from '../../realms.ts'
import { isTable } from '../data/show-values.ts'

/**
 * Returns the arguments for a method of the console, with copies in place of drafts. Unlike immer's
 * `current`, it finds drafts inside other values, and accepts cycles. Instances of classes stay as they are.
 */
export function toPrintable(method: string, given: readonly unknown[]): unknown[] {
  const copies = new Map<object, unknown>()
  const remember = <Copy>(value: object, empty: Copy): Copy => {
    copies.set(value, empty)
    return empty
  }

  function copy(value: unknown): unknown {
    if (typeof value !== 'object' || value === null) return value
    if (copies.has(value)) return copies.get(value)
    // These two methods do not ask a table how to show it.
    if (isTable(value) && method === 'table') return Object.fromEntries(value)
    if (isMap(value) || (isTable(value) && method === 'dir')) {
      const map = remember(value, new Map())
      for (const [key, each] of value) map.set(copy(key), copy(each))
      return map
    }
    if (isSet(value)) {
      const set = remember(value, new Set())
      for (const each of value) set.add(copy(each))
      return set
    }
    if (Array.isArray(value)) return copyProperties(value, [])
    const prototype = localPrototype(value)
    return prototype === Object.prototype || prototype === null
      ? copyProperties(value, Object.create(prototype))
      : value
  }

  function copyProperties(value: object, target: object): object {
    remember(value, target)
    for (const key of Reflect.ownKeys(value)) {
      const property = Object.getOwnPropertyDescriptor(value, key) as PropertyDescriptor
      // Like the console, this calls no getters.
      if ('value' in property) property.value = copy(property.value)
      Object.defineProperty(target, key, property)
    }
    return target
  }

  return given.map(copy)
}
