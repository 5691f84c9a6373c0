// Exports the memory usage of the replicated state as metrics, and warns before the state or a pool of
// idempotency keys reaches its limit. See docs/reference/limits.md.

import { formatBytes } from '@quorate/client/internal'
import type { StateMemory } from '@quorate/core'
import { findPoolBytesMax, userShare } from '@quorate/core/internal'
import { addGauges } from '../../service/metrics.ts'
import type { FoundProblem } from '../../service/reports.ts'
import type { ServiceNode } from '../../service/service-node.ts'

/**
 * Fraction of the state's limit at which the warning appears. It is below `userShare`, where a service's
 * users can no longer add data.
 */
const stateWarningFraction = 0.7

/** The corresponding fraction for a pool of idempotency keys. A single client can fill only half a pool. */
const poolWarningFraction = 0.9

const largerHeapHint =
  'restart each voter with a larger heap (NODE_OPTIONS=--max-old-space-size=MB). See the setting limits.stateBytesMax'

export function watchMemory(node: Pick<ServiceNode, 'addProblems' | 'metrics' | 'replica'>): void {
  const memory = (): StateMemory => node.replica.status.memory

  addGauges(node.metrics, 'quorate_', {
    state_bytes: ['Estimated memory of the replicated state', () => memory().bytes],
    state_limit_bytes: ['Size at which the group rejects commands that add data', () => memory().bytesMax],
    idempotency_bytes: ['Estimated memory of the idempotency keys', () => memory().idempotencyBytes],
  })

  node.addProblems(() => findStateProblems(memory()))
  node.addProblems(() => findPoolProblems(memory()))
}

function* findStateProblems({ bytes, bytesMax }: StateMemory): Iterable<FoundProblem> {
  if (bytes < stateWarningFraction * bytesMax) return

  const usage = `The replicated state takes ${formatBytes(bytes)} of ${formatBytes(bytesMax)}`
  const hint = `Delete data, or ${largerHeapHint}`

  if (bytes >= bytesMax) {
    yield { code: 'memory-full', message: `${usage}. Commands that add data are rejected`, hint }
  } else if (bytes >= userShare * bytesMax) {
    const message = `${usage}. Only the group's own identities can add data`
    yield { code: 'memory-nearly-full', message, hint }
  } else {
    yield { code: 'memory-nearly-full', message: usage, hint }
  }
}

function* findPoolProblems({ idempotencyPools, bytesMax }: StateMemory): Iterable<FoundProblem> {
  const poolBytesMax = findPoolBytesMax(bytesMax)

  for (const [pool, bytes] of Object.entries(idempotencyPools)) {
    if (bytes < poolWarningFraction * poolBytesMax) continue

    const usage = `The idempotency keys of ${pool} take ${formatBytes(bytes)} of ${formatBytes(poolBytesMax)}`
    const hint = `Wait until keys expire, or ${largerHeapHint}`

    if (bytes >= poolBytesMax) {
      const message = `${usage}. Their commands with new keys are rejected`
      yield { code: 'idempotency-full', message, hint }
    } else {
      const message = `${usage}. Their commands with new keys may be rejected`
      yield { code: 'idempotency-nearly-full', message, hint }
    }
  }
}
