// A program that uses the allocator. It needs only @quorate/client: of the service, it imports nothing but
// the types.

import { connect } from '@quorate/client'
import type { service } from './v2.ts'

const urls =
  process.env['QUORATE_URL']?.split(' ') ?? [8095, 8096, 8097].map((port) => `http://127.0.0.1:${port}`)
await using ipam = connect<typeof service>(urls, { token: process.env['QUORATE_TOKEN'] })

// With a key of our own, the command is applied once even if this program runs again within an hour.
const pool = { name: 'demo', range: { network: '10.0.0', first: 1, last: 2 } }
await ipam.submit.createPool(pool, { idempotencyKey: 'create-demo' })

const ann = await ipam.submit.allocate({ pool: 'demo', owner: 'ann' })
const bob = await ipam.submit.allocate({ pool: 'demo', owner: 'bob' })
console.log(`Ann has ${ann.address} until ${ann.until.toLocaleTimeString()}`)

try {
  await ipam.submit.allocate({ pool: 'demo', owner: 'cyd' })
} catch (error) {
  if (!ipam.isRejection(error, 'pool-full')) throw error
  console.log(`Cyd has to wait: ${error.message}`)
}

for await (const changes of ipam.watch.leases()) {
  for (const { key, after } of changes) {
    console.log(after === undefined ? `${key} is free` : `${key} belongs to ${after.owner}`)
  }
  const ofBob = changes.find(({ key }) => key === bob.address)
  if (ofBob !== undefined && ofBob.after === undefined) break
  // Bob keeps his address for only one more second.
  if (ofBob?.after?.until.getTime() === bob.until.getTime()) await ipam.submit.renew({ ...bob, forMs: 1000 })
}

await ipam.submit.release(ann)
console.log('Leases of Ann:', await ipam.query.leasesOf('ann'))
