// Monitoring for the store. It exports metrics about the store's size, and reports a problem to operators
// when the store's quota, or one identity's share of it, is nearly or completely used up.

import { addGauges, type FoundProblem } from '@quorate/server'
import { checkQuota } from '@quorate/server/conventions'
import { findQuota, findShare, isFull, type Quota, roomAdvice } from '../machine/quotas.ts'
import { toCaller } from './key-scope.ts'
import type { StoreNode } from './key-value-store.ts'

const manualAlarmProblem: FoundProblem = {
  code: 'store-full',
  message: 'The store rejects writes, because an operator has raised the alarm NOSPACE',
  hint: 'Clear it with "etcdctl alarm disarm"',
}

/** Returns whether etcd's NOSPACE alarm applies, which it does if the store or the group's memory is full. */
export function hasNoSpace({ state, replica }: StoreNode): boolean {
  const { bytes, bytesMax } = replica.status.memory
  return isFull(state, bytesMax) || bytes >= bytesMax
}

/** Registers the store's metrics and problem checks with a node. */
export function monitorStore(node: StoreNode): void {
  addGauges(node.metrics, 'quorate_store_', {
    keys: ['Keys', () => node.state.keys.size],
    leases: ['Leases', () => node.state.leases.size],
    revision: ['Revision of the last change', () => node.state.revision],
    size_bytes: ['Size of keys, values, their history and leases', () => node.state.bytes],
    quota_bytes: ['Size at which the store rejects writes', () => currentQuota(node).bytesMax],
  })

  node.addProblems(() => findStoreProblems(node))
  node.addProblems(() => findShareProblems(node))
}

function currentQuota({ state, replica }: StoreNode): Quota {
  return findQuota(state.settings, replica.status.memory.bytesMax)
}

function findStoreProblems(node: StoreNode): FoundProblem[] {
  const { bytes, isAlarmRaised } = node.state
  if (isAlarmRaised) return [manualAlarmProblem]

  const quota = currentQuota(node)
  return checkQuota('store', 'The store', bytes, quota.bytesMax, formatHint(quota))
}

/** Only stored identities are checked. The other accounts belong to root, or to identities that were revoked. */
function* findShareProblems({ state, replica, identities }: StoreNode): Generator<FoundProblem> {
  const stateBytesMax = replica.status.memory.bytesMax

  for (const identity of identities.list()) {
    const share = findShare(state.settings, toCaller(identity), stateBytesMax)
    if (share === null) continue

    const { name } = identity
    const title = `The share of '${name}' in the store`
    const bytes = state.accounts.get(name) ?? 0
    for (const problem of checkQuota('share', title, bytes, share.bytesMax, formatHint(share))) {
      yield { ...problem, subject: { kind: 'identities', name } }
    }
  }
}

function formatHint({ setting }: Quota): string {
  if (setting === 'limits.stateBytesMax') {
    return `${roomAdvice}. Or give the nodes a larger heap, which raises ${setting}`
  }
  return `${roomAdvice}. Or raise the setting ${setting}`
}
