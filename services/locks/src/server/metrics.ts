// The lock service's Prometheus metrics. The gauges come from the replicated state and are the same on all
// up-to-date nodes, whereas each node counts grants from its own start.

import { addGauges } from '@quorate/server'
import { checkQuota } from '@quorate/server/conventions'
import { Counter } from 'prom-client'
import type { LockEvent } from '../machine/events.ts'
import type { LockNode } from './define.ts'

/** Adds metrics to a node, and warns before the memory for locks is used up. */
export function addMonitoring(node: LockNode): void {
  addStateGauges(node)
  addQuotaWarning(node)
  addGrantCounter(node)
}

function addStateGauges(node: LockNode): void {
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
}

function addQuotaWarning(node: LockNode): void {
  const hint = 'Look for clients that do not release their locks, or raise the setting locks.bytesMax'
  node.addProblems(() =>
    checkQuota('locks', 'The memory for locks', node.state.bytes, node.state.settings.bytesMax, hint),
  )
}

function addGrantCounter(node: LockNode): void {
  const grants = new Counter({
    name: 'quorate_locks_grants_total',
    help: 'Lock requests granted since this node started',
    registers: [node.metrics],
  })

  const stopFollowing = node.replica.history.follow(({ entries }) => {
    for (const { events } of entries) {
      for (const event of events as readonly LockEvent[]) {
        if (event.type === 'granted') grants.inc()
      }
    }
  })
  node.defer(stopFollowing)
}
