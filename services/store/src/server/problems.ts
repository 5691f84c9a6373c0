// Tells operators that the store is nearly full, and shows its size to monitors.

import { addGauges, type FoundProblem } from '@quorate/server'
import { checkQuota } from '@quorate/server/conventions'
import { findQuota, findShare, isFull, roomAdvice } from '../machine/quotas.ts'
import type { StoreNode } from './key-value-store.ts'

/** Returns whether etcd's alarm `NOSPACE` applies: the store or the memory of the group is full. */
export function hasNoSpace({ state, replica }: StoreNode): boolean {
  const { bytes, bytesMax } = replica.status.memory
  return isFull(state, bytesMax) || bytes >= bytesMax
}

export function monitorStore(node: StoreNode): void {
  const find = (limit: typeof findQuota) => limit(node.state.settings, node.replica.status.memory.bytesMax)
  addGauges(node.metrics, 'quorate_store_', {
    keys: ['Keys', () => node.state.keys.size],
    leases: ['Leases', () => node.state.leases.size],
    revision: ['Revision of the last change', () => node.state.revision],
    size_bytes: ['Size of keys, values, their history and leases', () => node.state.bytes],
    quota_bytes: ['Size at which the store rejects writes', () => find(findQuota).bytesMax],
  })
  const hint = `${roomAdvice}. Or raise the setting`
  node.addProblems(() => {
    const { bytes, isAlarmRaised } = node.state
    const { bytesMax, setting } = find(findQuota)
    const advice =
      setting === 'limits.stateBytesMax'
        ? `${roomAdvice}. Or give the nodes a larger heap, which raises`
        : hint
    return isAlarmRaised ? [alarm] : checkQuota('store', 'The store', bytes, bytesMax, `${advice} ${setting}`)
  })
  node.addProblems(function* () {
    const { bytesMax, setting } = find(findShare)
    for (const [name, bytes] of node.state.accounts) {
      for (const problem of checkQuota(
        'share',
        `The share of '${name}' in the store`,
        bytes,
        bytesMax,
        `${hint} ${setting}`,
      )) {
        yield { ...problem, subject: { kind: 'identities', name } }
      }
    }
  })
}

const alarm: FoundProblem = {
  code: 'store-full',
  message: 'The store rejects writes, because an operator has raised the alarm NOSPACE',
  hint: 'Clear it with "etcdctl alarm disarm"',
}
