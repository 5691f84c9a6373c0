// A node for effect-id.long.test.ts, which runs the machine and the webhook of the example `ipam`. Node 3 performs
// no effects. It lets a lease expire, and receives the notices without ever responding.

import { createServer } from 'node:http'
import { openReplica } from '@quorate/core'
import { cpgTransport } from '@quorate/cpg-transport'
import { machine, service } from '../../examples/ipam/v1.ts'

const replica = await openReplica({ machine, group: 'ipam', transport: cpgTransport(), inMemory: true })
await replica.ready()

if (replica.status.self.nodeid === 3) {
  const receiver = createServer(({ socket, headers }) => {
    console.log(`notice from ${socket.remoteAddress} with the key ${headers['idempotency-key']}`)
  })
  receiver.listen(8080, '0.0.0.0')

  const range = { network: '10.0.0', first: 1, last: 4 }
  await replica.submit.createPool({ name: 'lan', range, webhook: `http://${process.argv[2]}:8080/` })
  await replica.submit.allocate({ pool: 'lan', owner: 'ann', forMs: 100 })
} else {
  replica.perform({ ...service.definition.perform })
}
