// Runs one durable node of the lock service, as `quorate serve` would. It submits the benchmark's load
// directly to its own replica, so no clients are involved.
//
// Usage: node.ts DATA_DIRECTORY

import { lockService } from '@quorate/locks'
import { defaultSettings } from '@quorate/locks/internal'
import { type CallStats, measureCalls, repeatConcurrently } from '../support/callers.ts'
import { servicePort } from '../support/clients/quorate.ts'
import { serveCommands } from '../support/line-program.ts'
import { openBenchmarkNode } from '../support/open-node.ts'
import { memoryUseAfterGc } from '../support/replicas/memory-use.ts'

const ttlMs = 300_000
const inFlight = 256
const locksPerRequest = 10

const node = await openBenchmarkNode(lockService, 'locks', process.argv[2] ?? '')
const { replica } = node
const { submit } = replica

// Retain few log entries, because their memory would be attributed to the locks.
replica.admin.tune({ limits: { retainedEntriesMax: 16 } })
await replica.ready({ deadlineMs: 60_000 })
await node.listen(servicePort, '0.0.0.0')

/** Opens sessions, and divides `locks` locks evenly among them. Returns the number of locks now held. */
async function holdLocks(sessions = 1, locks = 1): Promise<number> {
  // All sessions belong to one client, which must be allowed to use the whole service.
  await submit.$settings({ sessionsPerClientMax: sessions, bytesPerClientMax: defaultSettings.bytesMax })

  await repeatConcurrently(sessions, inFlight, async (index) => {
    await submit.openSession({ id: `holder:${index}`, client: 'holder', ttlMs, lockDelayMs: 0 })
  })

  const requests = Math.ceil(locks / locksPerRequest)
  await repeatConcurrently(requests, inFlight, async (request) => {
    const firstLock = request * locksPerRequest
    const names = Array.from({ length: locksPerRequest }, (_, offset) => `held/${firstLock + offset}`)
    await acquire(`holder:${request % sessions}`, `${firstLock}`, names)
  })

  return replica.state.locks.size
}

function acquire(session: string, id: string, names: readonly string[]): Promise<unknown> {
  return submit.acquire({
    session,
    id,
    owner: '',
    waitMs: 0,
    reentrant: false,
    detectDeadlock: true,
    value: null,
    wants: names.map((lock) => ({ mode: 'exclusive', lock })),
  })
}

let lastRequestId = 0

/** Measures uncontended grants: each call acquires and releases a lock that has never been used before. */
async function measureGrants(durationMs = 1000): Promise<CallStats> {
  const session = 'grants'
  await submit.openSession({ id: session, client: 'grants', ttlMs, lockDelayMs: 0 })

  const acquireAndRelease = async (): Promise<void> => {
    lastRequestId += 1
    const id = `${lastRequestId}`
    await acquire(session, id, [`free/${id}`])
    await submit.release({ session, id })
  }
  return measureCalls(acquireAndRelease, inFlight, durationMs)
}

await serveCommands({ hold: holdLocks, grants: measureGrants, memoryUseAfterGc })
await node.close()
process.exit()
