// Runs one node of `npm start -- --corosync` on a real Corosync daemon. on-corosync.ts starts this process, and sends
// it a listening socket.

import { once } from 'node:events'
import type { Server } from 'node:net'
import { Cmap } from '@quorate/cmap-config'
import { cpgTransport } from '@quorate/cpg-transport'
import { openNode } from '@quorate/server'
import { service } from '../src/serve.ts'

// Ctrl-C at the terminal also reaches this process. Ignore it: the node runs until its parent process disconnects.
process.on('SIGINT', () => {})
process.on('disconnect', () => process.exit())

const { app } = await openNode(service, {
  group: 'quorate',
  prefix: 'quorate.',
  map: await Cmap.open(),
  transport: cpgTransport(),
  insecure: true,
  log: null,
})
process.send?.('ready')
const [, listener] = (await once(process, 'message')) as [string, Server]
app.server.listen(listener)
