// The activity that the golden files record. It submits every command of the machine and leaves a row in
// every table, so that an incompatible change to any of them fails the golden tests. Most keys, locks and
// jobs are named after the state in which they end up.

import type { Work } from '@quorate/client'
import { Table } from '@quorate/core'
import { commandsOf } from '@quorate/core/internal/tools'
import type { Stored } from '@quorate/core/ports'
import { waitUntil } from '@quorate/test-support/wait-until'
import { service } from '../src/serve.ts'
import type { Group } from './group.ts'

const minuteMs = 60_000
const hourMs = 60 * minuteMs

/** The caller of the store commands that bypass the client and go straight to the replica. */
const caller = { name: 'ann', hasShare: false }

/**
 * Tables that may be empty. `locks.ended` only has rows while a session with thousands of requests is being
 * cleared.
 */
const transientTables = ['locks.ended']

/** Exercises all services, using names starting with `prefix`. One job keeps running until `signal` fires. */
export async function exerciseServices(group: Group, prefix: string, signal: AbortSignal): Promise<void> {
  await exerciseStore(group, prefix)
  await exerciseLocks(group, prefix)
  await exerciseJobs(group, prefix, signal)
}

async function exerciseStore({ nodes, store }: Group, prefix: string): Promise<void> {
  const { submit } = nodes[0].replica.part('store')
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

  await store.put(`${prefix}renewed`, 'alive', { ttlMs: minuteMs })
  await submit.renew({ key: `${prefix}renewed`, condition: 'any', ttlMs: hourMs, caller })

  for (const name of ['leased', 'revoked']) {
    const { id } = await submit.grant({ id: null, ttlMs: hourMs, caller })
    const key = prefix + name
    await submit.transact({
      comparisons: [{ range: { from: key, below: `${key}\0` }, field: 'version', is: '=', than: 0 }],
      success: [{ type: 'put', key, value: Uint8Array.of(1), lease: id }],
      failure: [{ type: 'delete', range: { from: key } }],
      caller,
    })

    if (name === 'leased') {
      await submit.keepAlive({ id, caller })
    } else {
      await submit.revoke({ id, caller })
    }
  }

  await store.put(`${prefix}expired`, 'soon', { ttlMs: 1 })
  await waitUntil(async () => (await store.get(`${prefix}expired`)) === null)
}

async function exerciseLocks({ nodes }: Group, prefix: string): Promise<void> {
  const { submit } = nodes[0].replica.part('locks')

  // Session ids.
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
    const options = { owner: id, reentrant: false, detectDeadlock: true, value: null }
    return submit.acquire({ session, id, wants, waitMs, ...options })
  }

  await submit.$settings({ locksMax: 5_000 })
  await submit.pause({ paused: false, by: 'ann' })

  for (const id of [holder, waiter, closed, ended]) {
    await submit.openSession({ id, client: 'ann', ttlMs: 10 * minuteMs, lockDelayMs: minuteMs })
  }
  await submit.keepAlive([holder, waiter])

  // These come first, because later requests queue behind the waiter, which wants the semaphore too.
  const grant = async (session: string, id: string): Promise<number> => {
    const outcome = await acquire(session, id)
    if (outcome.status !== 'granted') throw new Error(`The lock ${prefix}${id} was not granted`)
    return outcome.tokens[0] as number
  }
  await grant(ended, 'delayed')
  const seenToken = await grant(holder, 'seen')
  for (const id of ['held', 'released', 'forced']) await grant(holder, id)

  await submit.proclaim({ session: holder, id: 'held', value: 'leader' })
  const value = `${nodes[0].replica.state.locks.lastToken}`
  await submit.setValue({ session: holder, id: 'held', lock: `${prefix}held`, name: 'token', value })

  // The waiter is granted `released`, and stays in the queue for `held`.
  await acquire(closed, 'held', 1)
  for (const id of ['held', 'released']) await acquire(waiter, id, 10 * minuteMs)
  await submit.release({ session: holder, id: 'released' })
  await submit.forceRelease({ lock: `${prefix}forced`, by: 'ann' })
  await submit.forceReleaseByToken({ lock: `${prefix}seen`, token: seenToken, by: 'ann' })
  await submit.closeSession(closed)

  // Ending a session by force leaves its lock in the lock delay.
  await submit.endSession({ session: ended, by: 'ann' })
}

async function exerciseJobs({ nodes, jobs }: Group, prefix: string, signal: AbortSignal): Promise<void> {
  const handler = prefix.replace('/', '')
  void jobs.work({ [handler]: handleRun }, { signal })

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
    const [runId = 0] = await jobs.run(prefix + status)
    await waitUntil(async () => (await jobs.output(runId)).includes(status))

    if (status === 'stopped') await jobs.stop(runId)
    await waitUntil(async () => (await jobs.getRun(runId))?.status === status)
  }
}

/** The job handler. Its input is the status that the run is meant to reach. */
async function handleRun({ input, log, signal }: Work): Promise<void> {
  log(input)
  if (input === 'succeeded') return

  // A real stack trace would put the paths of this host into the run's output.
  if (input === 'failed') throw Object.assign(new Error('as planned'), { stack: 'Error: as planned' })

  await new Promise((resolve) => signal.addEventListener('abort', resolve))
}

/** Returns the names of the tables and commands that a recording fails to cover. */
export function findUnrecorded(backupState: unknown, log: Stored): string[] {
  const tables = findEmptyTables(backupState).filter((name) => !transientTables.includes(name))
  return [...tables, ...findMissingCommands(log)]
}

function findEmptyTables(state: unknown): string[] {
  const names: string[] = []
  for (const [part, fields] of Object.entries(state as Record<string, object>)) {
    for (const [field, value] of Object.entries(fields)) {
      if (value instanceof Table && value.size === 0) names.push(`${part}.${field}`)
    }
  }
  return names
}

/** Only the entries after the snapshot count, because earlier entries are not replayed. */
function findMissingCommands({ snapshot, start, entries }: Stored): string[] {
  const snapshotIndex = snapshot?.index ?? 0
  const loggedNames = new Set<string>()

  for (const { body } of entries.slice(snapshotIndex - start.index)) {
    if (body.type !== 'commands') continue
    for (const { name } of commandsOf(body)) loggedNames.add(name)
  }

  return [...service.machine.functions.reducers.keys()].filter((name) => !loggedNames.has(name))
}
