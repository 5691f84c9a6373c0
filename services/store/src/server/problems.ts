// Tells operators that the store is nearly full, and shows its size to monitors.

import { addGauges, type FoundProblem } from '@quorate/server'
import { checkQuota } from '@quorate/server/internal'
import { isFull, roomAdvice } from '../machine/changes.ts'
import type { StoreNode } from './key-value-store.ts'

/** Returns whether etcd's alarm `NOSPACE` applies: the store or the memory of the group is full. */
export function hasNoSpace({ state, replica }: StoreNode): boolean {
  const { bytes, bytesMax } = replica.status.memory
  return isFull(state) || bytes >= bytesMax
}

export function monitorStore(node: StoreNode): void {
  addGauges(node.metrics, 'quorate_store_', {
    keys: ['Keys', () => node.state.keys.size],
    leases: ['Leases', () => node.state.leases.size],
    revision: ['Revision of the last change', () => node.state.revision],
    size_bytes: ['Size of keys, values, their history and leases', () => node.state.bytes],
    quota_bytes: ['Size at which the store rejects writes', () => node.state.config.bytesMax],
  })
  const hint = `${roomAdvice}. Or raise the setting`
  node.addProblems(() => {
    const { bytes, config, isAlarmRaised } = node.state
    return isAlarmRaised
      ? [alarm]
      : checkQuota('store', 'The store', bytes, config.bytesMax, `${hint} store.bytesMax`)
  })
  node.addProblems(function* () {
    const { accounts, config } = node.state
    for (const [name, bytes] of accounts)
      for (const problem of checkQuota(
        'share',
        `The share of '${name}' in the store`,
        bytes,
        config.bytesPerClientMax,
        `${hint} store.bytesPerClientMax`,
      ))
        yield { ...problem, subject: { kind: 'identities', name } }
  })
}

const alarm: FoundProblem = {
  code: 'store-full',
  message: 'The store rejects writes, because an operator has raised the alarm NOSPACE',
  hint: 'Clear it with "etcdctl alarm disarm"',
}
