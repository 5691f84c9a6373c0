// A client of the IP address allocator. At run time it needs only @quorate/client, because it imports nothing
// but types from the service.

import { connect } from '@quorate/client'
import type { service } from './v2.ts'

const devUrls = [8095, 8096, 8097].map((port) => `http://127.0.0.1:${port}`)
const urls = process.env['QUORATE_URL']?.split(' ') ?? devUrls
await using ipam = connect<typeof service>(urls, { token: process.env['QUORATE_TOKEN'] })

// The idempotency key ensures that the pool is created once, even if this script runs again within an hour.
const pool = { name: 'demo', range: { network: '10.0.0', first: 1, last: 2 } }
await ipam.submit.createPool(pool, { idempotencyKey: 'create-demo' })

const ann = await ipam.submit.allocate({ pool: 'demo', owner: 'ann' })
const bob = await ipam.submit.allocate({ pool: 'demo', owner: 'bob' })
console.log(`Ann has ${ann.address} until ${ann.until.toLocaleTimeString()}`)

// The pool has only two addresses, so a third request is rejected.
try {
  await ipam.submit.allocate({ pool: 'demo', owner: 'cyd' })
} catch (error) {
  if (!ipam.isRejection(error, 'pool-full')) throw error
  console.log(`Cyd has to wait: ${error.message}`)
}

// Shorten Bob's lease to one second, and watch the leases until it expires.
for await (const changes of ipam.watch.leases()) {
  for (const { key, after } of changes) {
    console.log(after === undefined ? `${key} is free` : `${key} belongs to ${after.owner}`)
  }

  const bobsChange = changes.find(({ key }) => key === bob.address)
  if (bobsChange === undefined) continue
  if (bobsChange.after === undefined) break

  const isOriginalLease = bobsChange.after.until.getTime() === bob.until.getTime()
  if (isOriginalLease) await ipam.submit.renew({ ...bob, forMs: 1000 })
}

await ipam.submit.release(ann)
console.log('Leases of Ann:', await ipam.query.leasesOf('ann'))
