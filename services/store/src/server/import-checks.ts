// An import takes many commands. These checks tell before the first one whether the last one would succeed.

import { checkAlarm, checkAttached, leaseBytes, roomAdvice, sizeOfChange } from '../machine/changes.ts'
import { checkSameOwner } from '../machine/import.ts'
import { listAttached } from '../machine/leases.ts'
import type { Pausable } from '../machine/reads.ts'
import {
  type Caller,
  type Change,
  contains,
  type KeyRange,
  leaseKey,
  reject,
  type StoreState,
} from '../machine/state.ts'
import type { StoreNode } from './key-value-store.ts'

/** The group counts more memory for a key than the quota does: 210 bytes more with a short value, 430 with a long one. */
const memoryMarginBytes = 500

export interface Growth {
  readonly keys: number
  readonly leases: number
  /** Size of the keys and their values. */
  readonly bytes: number
  /** These keys are first deleted, and the whole history is dropped. `null`: everything stays. */
  readonly replaced: KeyRange | null
}

/** @throws {Rejection} `full`: the growth would exceed a quota, or the memory of the group */
export function* checkGrowth(
  node: StoreNode,
  state: StoreState,
  { keys, leases, bytes, replaced }: Growth,
  { name, hasShare }: Caller,
): Pausable<void> {
  checkAlarm(state)
  const needed = bytes + keys * sizeOfChange({ key: '', value: null }) + leases * leaseBytes
  const kept = replaced === null ? state.bytes : yield* measureKept(state, replaced)
  const { bytesMax, bytesPerClientMax } = state.config
  const { memory } = node.replica.status
  const check = (setting: string, size: number, room: number): void => {
    if (size <= room) return
    const what = leases === 0 ? 'keys' : 'keys and leases'
    const problem = `The ${what} need ${size} bytes, but the setting ${setting} leaves room for ${Math.max(0, room)}`
    reject('full', `${problem}. Raise it, or make room${replaced === null ? `. ${roomAdvice}` : ''}`)
  }
  check('store.bytesMax', needed, bytesMax - kept)
  if (hasShare) check('store.bytesPerClientMax', needed, bytesPerClientMax - (state.accounts.get(name) ?? 0))
  const keptMemory = Math.max(0, memory.bytes - (state.bytes - kept))
  check('limits.stateBytesMax', needed + (keys + leases) * memoryMarginBytes, memory.bytesMax - keptMemory)
}

/** Returns the size of the store without its history, and without a range of keys. */
function* measureKept({ keys, changes, leases }: StoreState, { from, below }: KeyRange): Pausable<number> {
  let bytes = leases.size * leaseBytes
  for (const range of [{ below: from }, ...(below === undefined ? [] : [{ from: below }])])
    for (const [, position] of keys.range(range)) {
      bytes += sizeOfChange(changes.get(position) as Change)
      yield
    }
  return bytes
}

/**
 * Checks leases for an import that first deletes the keys in `replaced`.
 *
 * @param leases each with the number of keys that the whole import attaches to it
 * @throws {Rejection} `lease-exists`, `too-large`
 */
export function* checkLeases(
  state: StoreState,
  leases: readonly { readonly id: bigint; readonly keys: number }[],
  owner: string,
  replaced: KeyRange,
): Pausable<void> {
  for (const { id, keys } of leases) {
    const kept = [...listAttached(state, id)].filter((key) => !contains(replaced, key)).length
    const old = state.leases.get(leaseKey(id))
    if (old !== undefined && kept > 0) checkSameOwner(old, owner)
    checkAttached(state, id, kept + keys)
    yield
  }
}
