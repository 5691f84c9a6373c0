// One node of the lock service with a storage, as in `quorate serve`. On command, it also acquires many locks
// itself, without clients. Argument: the folder of the storage.

import { lockService } from '@quorate/locks'
import { defaultSettings } from '@quorate/locks/internal'
import { inParallel, type Measured, measureCalls } from '../support/callers.ts'
import { servicePort } from '../support/clients/quorate.ts'
import { serveCommands } from '../support/line-program.ts'
import { openBenchNode } from '../support/open-node.ts'
import { memoryUseAfterGc } from '../support/replicas/memory-use.ts'

const ttlMs = 300_000
const inFlight = 256
const locksInRequest = 10

const node = await openBenchNode(lockService, 'locks', process.argv[2] ?? '')
const { replica } = node
const { submit } = replica
// Without this, the memory of retained log entries would count as memory of locks.
replica.admin.tune({ limits: { retainedEntriesMax: 16 } })
await replica.ready({ deadlineMs: 60_000 })
await node.listen(servicePort, '0.0.0.0')

/** Opens sessions that hold `locks` locks in total, divided evenly. */
async function hold(sessions: number, locks: number): Promise<number> {
  const bytesPerClientMax = defaultSettings.bytesMax
  await submit.$settings({ sessionsPerClientMax: sessions, bytesPerClientMax })
  let opened = 0
  await inParallel(inFlight, async () => {
    if (opened >= sessions) return false
    const session = `holder:${opened++}`
    await submit.openSession({ id: session, client: 'holder', ttlMs, lockDelayMs: 0 })
    return true
  })
  let held = 0
  await inParallel(inFlight, async () => {
    if (held >= locks) return false
    const first = held
    held += locksInRequest
    const names = Array.from({ length: locksInRequest }, (_, place) => `held/${first + place}`)
    await acquire(`holder:${(first / locksInRequest) % sessions}`, `${first}`, names)
    return true
  })
  return replica.state.locks.size
}

const acquire = (session: string, id: string, names: readonly string[]): Promise<unknown> =>
  submit.acquire({
    session,
    id,
    owner: '',
    waitMs: 0,
    reentrant: false,
    detectDeadlock: true,
    value: null,
    wants: names.map((lock) => ({ mode: 'exclusive', lock })),
  })

let last = 0

/** Acquires and releases locks within this process. */
async function grants(milliseconds: number): Promise<Measured> {
  const session = 'grants'
  await submit.openSession({ id: session, client: 'grants', ttlMs, lockDelayMs: 0 })
  const call = async (): Promise<void> => {
    const id = `${++last}`
    await acquire(session, id, [`free/${id}`])
    await submit.release({ session, id })
  }
  return measureCalls(call, inFlight, milliseconds)
}

await serveCommands({
  hold: (sessions = 1, locks = 1) => hold(sessions, locks),
  grants: (milliseconds = 1000) => grants(milliseconds),
  memoryUseAfterGc,
})
await node.close()
process.exit()
