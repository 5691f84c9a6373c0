// The work that the golden files record. It runs each command of the machine, and leaves an entry in each
// table.

import type { Work } from '@quorate/client'
import { Table } from '@quorate/core'
import { commandsOf } from '@quorate/core/internal/tools'
import type { Stored } from '@quorate/core/ports'
import { waitUntil } from '@quorate/test-support/wait-until'
import { service } from '../src/serve.ts'
import type { Group } from './group.ts'

/** Uses all services, with names that begin with `prefix`. Some work is still running when it returns. */
export async function exerciseServices(group: Group, prefix: string, signal: AbortSignal): Promise<void> {
  await exerciseStore(group, prefix)
  await exerciseLocks(group, prefix)
  await exerciseJobs(group, prefix, signal)
}

async function exerciseStore({ nodes, store }: Group, prefix: string): Promise<void> {
  const { submit } = nodes[0].replica.part('store')
  const caller = { name: 'ann', hasShare: false }
  await submit.$settings({ keysPerRequestMax: 5_000 })
  await submit.setAlarm(false)
  await store.put(`${prefix}compacted`, 'soon')
  await store.deletePrefix(`${prefix}compacted`)
  await store.compact()
  const imported = {
    content: { key: `${prefix}imported`, value: 'old' },
    createRevision: 2,
    modRevision: 3,
    version: 2,
  }
  await store.import({ revision: 3, keys: [imported], leases: [] })
  await store.put(`${prefix}deleted`, 'soon')
  await store.delete(`${prefix}deleted`)
  await store.put(`${prefix}long`, 'x'.repeat(600))
  await store.put(`${prefix}renewed`, 'alive', { ttlMs: 60_000 })
  await submit.renew({ key: `${prefix}renewed`, condition: 'any', ttlMs: 3_600_000, caller })
  for (const name of ['leased', 'revoked']) {
    const { id } = await submit.grant({ id: null, ttlMs: 3_600_000, caller })
    const key = prefix + name
    await submit.transact({
      comparisons: [{ range: { from: key, below: `${key}\0` }, field: 'version', is: '=', than: 0 }],
      success: [{ type: 'put', key, value: Uint8Array.of(1), lease: id }],
      failure: [{ type: 'delete', range: { from: key } }],
      caller,
    })
    await (name === 'leased' ? submit.keepAlive({ id, caller }) : submit.revoke({ id, caller }))
  }
  await store.put(`${prefix}expired`, 'soon', { ttlMs: 1 })
  await waitUntil(async () => (await store.get(`${prefix}expired`)) === null)
}

async function exerciseLocks({ nodes }: Group, prefix: string): Promise<void> {
  const { submit } = nodes[0].replica.part('locks')
  const holder = `${prefix}1`
  const waiter = `${prefix}2`
  const closed = `${prefix}3`
  const ended = `${prefix}4`
  const acquire = (session: string, id: string, waitMs: number | null = 0) => {
    const wants = [
      { mode: 'exclusive', lock: prefix + id },
      { mode: 'shared', lock: `${prefix}shared` },
      { mode: 'permits', lock: `${prefix}semaphore`, count: 1, of: 100 },
    ] as const
    const rest = { owner: id, reentrant: false, detectDeadlock: true, value: null }
    return submit.acquire({ session, id, wants, waitMs, ...rest })
  }
  await submit.$settings({ locksMax: 5_000 })
  await submit.pause({ paused: false, by: 'ann' })
  for (const id of [holder, waiter, closed, ended]) {
    await submit.openSession({ id, client: 'ann', ttlMs: 600_000, lockDelayMs: 60_000 })
  }
  await submit.keepAlive([holder, waiter])
  for (const id of ['held', 'released', 'forced']) await acquire(holder, id)
  await submit.proclaim({ session: holder, id: 'held', value: 'leader' })
  const value = `${nodes[0].replica.state.locks.lastToken}`
  await submit.setValue({ session: holder, id: 'held', lock: `${prefix}held`, name: 'token', value })
  await acquire(closed, 'held', 1)
  for (const id of ['held', 'released']) await acquire(waiter, id, 600_000)
  await submit.release({ session: holder, id: 'released' })
  await submit.forceRelease({ lock: `${prefix}forced`, by: 'ann' })
  await submit.closeSession(closed)
  await acquire(ended, 'delayed')
  await submit.endSession({ session: ended, by: 'ann' })
}

async function exerciseJobs({ nodes, jobs }: Group, prefix: string, signal: AbortSignal): Promise<void> {
  const handler = prefix.replace('/', '')
  const perform = async ({ input, log, signal }: Work): Promise<void> => {
    log(input)
    if (input === 'failed') throw new Error('as planned')
    if (input !== 'succeeded') await new Promise((resolve) => signal.addEventListener('abort', resolve))
  }
  void jobs.work({ [handler]: perform }, { signal })
  const { submit } = nodes[0].replica.part('jobs')
  await submit.$settings({ jobsMax: 5_000 })
  await jobs.put(`${prefix}paused`, { cron: '0 2 * * *', timeZone: 'Europe/Berlin', handler })
  await jobs.pause(`${prefix}paused`)
  await jobs.resumeRestored()
  const spec = { cron: '0 2 1 * *', handler }
  await submit.put({ name: `${prefix}monthly`, spec, condition: 'any', by: 'bob', hasShare: true })
  await jobs.put(`${prefix}deleted`, { every: '1h', handler })
  await jobs.delete(`${prefix}deleted`)
  for (const status of ['succeeded', 'failed', 'stopped', 'running']) {
    await jobs.put(prefix + status, { handler, input: status, lock: prefix + status })
    const [run = 0] = await jobs.run(prefix + status)
    await waitUntil(async () => (await jobs.output(run)).includes(status))
    if (status === 'stopped') await jobs.stop(run)
    await waitUntil(async () => (await jobs.getRun(run))?.status === status)
  }
}

/** This table has entries only while a session with thousands of requests is being cleared. */
const transient = ['locks.ended']

/**
 * Returns the tables that are empty in the backup, and the commands that the log lacks after its snapshot.
 */
export function findUnrecorded(backedUp: unknown, { snapshot, start, entries }: Stored): string[] {
  const empty = Object.entries(backedUp as Record<string, object>).flatMap(([part, fields]) =>
    Object.entries(fields)
      .filter(([, value]) => value instanceof Table && value.size === 0)
      .map(([name]) => `${part}.${name}`),
  )
  const logged = entries
    .slice((snapshot?.index ?? 0) - start.index)
    .flatMap(({ body }) => (body.type === 'commands' ? [...commandsOf(body)] : []))
    .map(({ name }) => name)
  const missing = [...service.machine.functions.reducers.keys()].filter((name) => !logged.includes(name))
  return [...empty.filter((name) => !transient.includes(name)), ...missing]
}
