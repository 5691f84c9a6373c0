// A process that holds a lock. Its arguments are the nodes' URLs. At the start and after each message, it
// reports the lock's token and whether the lock is lost.

import { LockClient } from '@quorate/client'

const client = new LockClient({ urls: process.argv.slice(2) })
const session = await client.openSession({ ttlMs: 8_000 })
const lock = await session.acquire('file')

function reportLock(): void {
  process.send?.({ token: lock.token, isLost: lock.signal.aborted })
}

reportLock()
process.on('message', reportLock)
