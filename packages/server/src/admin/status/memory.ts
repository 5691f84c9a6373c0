// Shows the size of the replicated state, and warns before it reaches its limit (docs/core/memory.md).

import { formatBytes } from '@quorate/client/internal'
import type { StateMemory } from '@quorate/core'
import { findPoolBytesMax, userShare } from '@quorate/core/internal'
import { addGauges } from '../../service/metrics.ts'
import type { FoundProblem } from '../../service/reports.ts'
import type { ServiceNode } from '../../service/service-node.ts'

/** The warning starts at this part of the limit, which is below `userShare`. */
const nearlyFull = 0.7

/** The same for a pool of idempotency keys. One client can fill only half of it. */
const poolNearlyFull = 0.9

export function watchMemory(node: Pick<ServiceNode, 'addProblems' | 'metrics' | 'replica'>): void {
  const read = (): StateMemory => node.replica.status.memory
  addGauges(node.metrics, 'quorate_', {
    state_bytes: ['Estimated memory of the replicated state', () => read().bytes],
    state_limit_bytes: ['Size at which the group rejects commands that add data', () => read().bytesMax],
    idempotency_bytes: ['Estimated memory of the idempotency keys', () => read().idempotencyBytes],
  })
  node.addProblems(() => checkMemory(read()))
  node.addProblems(() => checkIdempotencyKeys(read()))
}

function* checkIdempotencyKeys({ idempotencyPools, bytesMax }: StateMemory): Generator<FoundProblem> {
  const poolBytesMax = findPoolBytesMax(bytesMax)
  for (const [pool, bytes] of Object.entries(idempotencyPools)) {
    if (bytes < poolNearlyFull * poolBytesMax) continue
    const isFull = bytes >= poolBytesMax
    yield {
      code: isFull ? 'idempotency-full' : 'idempotency-nearly-full',
      message: `The idempotency keys of ${pool} take ${formatBytes(bytes)} of ${formatBytes(poolBytesMax)}. Their commands with new keys ${isFull ? 'are' : 'may be'} rejected`,
      hint: 'Wait until keys expire, or restart each voter with a larger heap (NODE_OPTIONS=--max-old-space-size=MB). See the setting limits.stateBytesMax',
    }
  }
}

function checkMemory({ bytes, bytesMax }: StateMemory): FoundProblem[] {
  if (bytes < nearlyFull * bytesMax) return []
  const size = `The replicated state takes ${formatBytes(bytes)} of ${formatBytes(bytesMax)}`
  const hint =
    'Delete data, or restart each voter with a larger heap (NODE_OPTIONS=--max-old-space-size=MB). See the setting limits.stateBytesMax'
  if (bytes >= bytesMax) {
    return [{ code: 'memory-full', message: `${size}. Commands that add data are rejected`, hint }]
  }
  const message =
    bytes < userShare * bytesMax ? size : `${size}. Only the group's own identities can add data`
  return [{ code: 'memory-nearly-full', message, hint }]
}
