// The writes that stalls.test-support.ts makes while calls are stalled. Most of them replace megabytes of
// data, so that a call that holds on to an old version of the state shows up in the node's memory usage.

import { is } from 'uvu/assert'
import type { StalledNode } from './stalled-node.test-support.ts'

/** Changes the node's state. If it returns fields, they are added to the input of this round's calls. */
export type Change = (node: StalledNode, round: number) => Promise<object | undefined>

/**
 * Replaces all rows of the custom service. The changes to locks and jobs do this as well, because a call to
 * one service could retain the state of all services.
 */
export const rewriteNotes: Change = async (node, round) => {
  await node.post('/commands/notes/rewrite', round)
}

// Key-value store

export const largeValueKey = 'app/large'
export const largeValueBytes = 1_500_000

/** Writes the keys and compacts the history, so that the store itself no longer needs their old values. */
async function putAndCompact(node: StalledNode, keys: readonly object[]): Promise<undefined> {
  const { result } = await node.post<{ result: object }>('/commands/store/putAll', { keys })
  await node.post('/commands/store/compact', result)
}

export const putSmallValues: Change = (node, round) => {
  const keys = Array.from({ length: 9_000 }, (_, index) => ({ key: `app/${index}`, value: `${round}` }))
  return putAndCompact(node, keys)
}

/** Writes 400 values of 14 kB, in batches that stay below the size limit for a request. */
export const putMediumValues: Change = async (node, round) => {
  const value = `${round}`.padEnd(14_000)

  for (let batch = 0; batch < 4; batch++) {
    const keys = Array.from({ length: 100 }, (_, index) => ({ key: `app/${batch}/${index}`, value }))
    await putAndCompact(node, keys)
  }
}

export const putLargeValue: Change = (node, round) =>
  putAndCompact(node, [{ key: largeValueKey, value: `${round}`.padEnd(largeValueBytes) }])

/**
 * In etcd, a lock or an election belongs to the oldest key under its name, so `app/large` holds the lock
 * `app`. This rewrites that key, and grants a new lease with which the round's calls queue up behind it.
 */
export const putLargeValueAndGrantLease: Change = async (node, round) => {
  await putLargeValue(node, round)

  const lease = round + 1
  await node.post('/v3/lease/grant', { ID: lease, TTL: 3_600 })
  return { lease }
}

// Locks

export const busyLock = 'busy'
const wants = [{ lock: busyLock, mode: 'exclusive' }]

export const grantedRequest = { session: 'bob:holder', id: 'held' }
export const queuedRequest = { session: 'ann:waiter', id: 'waits', wants }

/** Makes bob the holder of `busyLock`, and queues ann behind him. */
export async function prepareLocks(node: StalledNode): Promise<void> {
  await node.post('/commands/locks/openSession', { id: 'holder', ttlMs: 300_000 }, 'bob')
  await node.post('/commands/locks/acquire', { ...grantedRequest, wants }, 'bob')

  await node.post('/commands/locks/openSession', { id: 'waiter', ttlMs: 300_000 }, 'ann')
  await node.post('/commands/locks/acquire', queuedRequest, 'ann')
}

/** Changes the value that the holder publishes with the lock. */
export const updateLockValue: Change = async (node, round) => {
  await rewriteNotes(node, round)
  await node.post('/commands/locks/keepAlive', { session: grantedRequest.session })
  await node.post('/commands/locks/proclaim', { ...grantedRequest, value: `${round}` })
}

/** Sends 2,000 concurrent updates of the lock's value, all of which must succeed. */
export const updateLockValueInBurst: Change = async (node) => {
  using socket = await node.openWebSocket()

  const updates = Array.from({ length: 2_000 }, (_, index) => {
    const body = JSON.stringify({ ...grantedRequest, value: `${index}` })
    return socket.call('/commands/locks/proclaim', { token: 'bob', body })
  })

  for (const [status, body] of await Promise.all(updates)) is(status, 200, body)
}

/** Leaves the lock unchanged and returns its current tag, so that long polls with this tag keep waiting. */
export const rewriteNotesAndReadLockTag: Change = async (node, round) => {
  await rewriteNotes(node, round)

  const { result } = await node.post<{ result: { tag: string } }>('/queries/locks/get', { lock: busyLock })
  return { seen: result.tag }
}

// Jobs

export const addAndRunJob: Change = async (node, round) => {
  await rewriteNotes(node, round)

  const job = `job${round}`
  await node.post('/commands/jobs/put', { job, spec: { handler: 'work', input: 'x'.repeat(9_000) } })
  await node.post('/commands/jobs/run', { job })
}
