// A user's application with the clients of keys and locks. It runs on the previous release's packages.

import { strict as assert } from 'node:assert'
import { type Lock, LockClient, StoreClient } from '@quorate/client'
import { serve } from '../support/remote.ts'
import { hangLimitMs } from '../support/wait-until.ts'
import { Load } from './load.ts'

/** The application's progress so far. */
export interface Progress {
  /** The keys whose puts were confirmed. The value of each is its own name. */
  readonly written: string[]

  /** The keys that a watch has reported. */
  readonly watched: string[]

  /** How often it acquired and released a lock. */
  lockCycles: number

  /** How often the session of the held lock was seen to be renewed. */
  renewals: number
}

export interface ClientSetup {
  readonly urls: string[]
  readonly token: string
  readonly ca: string
}

const prefix = 'orders/'
const writers = ['a', 'b', 'c']

const progress: Progress = { written: [], watched: [], lockCycles: 0, renewals: 0 }
const load = new Load()
let store: StoreClient

async function watchKeys(): Promise<void> {
  for await (const change of store.watch(prefix)) {
    if (change.type === 'put') progress.watched.push(change.key)
  }
}

function writeKeys(writer: string): void {
  load.repeat(20, async (count) => {
    const key = `${prefix}${writer}${count}`
    await store.put(key, key)
    progress.written.push(key)
  })
}

function cycleLock(locks: LockClient): void {
  let lastToken = 0

  load.repeat(20, async () => {
    await using lock = await locks.acquire('cycled')
    assert.ok(lock.token > lastToken, 'A fencing token went backwards')
    lastToken = lock.token
    progress.lockCycles += 1
  })
}

/** Keeps checking that the holder, the group and a rival all agree that the lock is held. */
function guardLock(held: Lock, rival: LockClient): void {
  let lastExpiryNs = held.expiresAtNs()

  load.repeat(100, async () => {
    held.signal.throwIfAborted()
    assert.ok(await rival.validate('held', held.token), 'The group has dropped the held lock')
    assert.equal(await rival.tryAcquire('held'), null, 'A rival has acquired the held lock')

    // The expiry is converted between clocks, so only a clear step counts.
    const expiryNs = held.expiresAtNs()
    if (expiryNs - lastExpiryNs > 1_000_000_000n) progress.renewals += 1
    lastExpiryNs = expiryNs
  })
}

serve({
  /** Acquires a lock for good, and starts the load. */
  async start(setup: ClientSetup) {
    const options = { ...setup, deadlineMs: hangLimitMs }
    store = new StoreClient(options)
    const holder = new LockClient(options)
    const rival = new LockClient(options)

    const session = await holder.openSession({ ttlMs: 30_000 })
    guardLock(await session.acquire('held'), rival)
    cycleLock(rival)
    void watchKeys()
    for (const writer of writers) writeKeys(writer)
  },

  progress: () => progress,
  stopLoad: () => load.stop(),

  /** Reads all keys and their values with a new client. */
  async list(setup: ClientSetup) {
    await using client = new StoreClient({ ...setup, deadlineMs: hangLimitMs })

    const entries: [string, unknown][] = []
    for await (const { key, value } of client.list(prefix)) entries.push([key, value])
    return entries
  },
})
