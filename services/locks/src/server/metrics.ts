// Metrics of the locks. The number of grants differs between nodes. All other metrics are the
// same on all nodes that are up to date.

import { addGauges } from '@quorate/server'
import { checkQuota } from '@quorate/server/conventions'
import { Counter } from 'prom-client'
import type { LockEvent } from '../machine/events.ts'
import type { LockNode } from './define.ts'

/** Adds metrics to a node, and warns before the memory for locks is used up. */
export function measure(node: LockNode): void {
  addGauges(node.metrics, 'quorate_locks_', {
    sessions: ['Sessions', () => node.state.sessions.size],
    in_use: [
      'Locks in use: held, waited for, blocked by a delay, or with values',
      () => node.state.locks.size,
    ],
    holds: ['Locks that are held, counted once for each holder', () => node.state.holders.size],
    waiters: ['Lock requests that wait', () => node.state.waiting],
    size_bytes: ['Estimated memory for the data of clients', () => node.state.bytes],
    quota_bytes: ['Size at which the service rejects new data', () => node.state.settings.bytesMax],
    paused: ['1 while an operator has paused all grants', () => Number(node.state.paused)],
  })
  const hint = 'Look for clients that do not release their locks, or raise the setting locks.bytesMax'
  node.addProblems(() =>
    checkQuota('locks', 'The memory for locks', node.state.bytes, node.state.settings.bytesMax, hint),
  )
  const grants = new Counter({
    name: 'quorate_locks_grants_total',
    help: 'Lock requests granted since this node started',
    registers: [node.metrics],
  })
  node.defer(
    node.replica.history.follow(({ entries }) => {
      for (const { events } of entries) {
        for (const event of events) if ((event as LockEvent).type === 'granted') grants.inc()
      }
    }),
  )
}
