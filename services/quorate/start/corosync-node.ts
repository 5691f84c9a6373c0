// Runs one node of `npm start -- --corosync` on a real Corosync daemon. on-corosync.ts starts this process,
// sends it a listening socket, and then calls its methods.

import type { Server } from 'node:net'
import { Cmap } from '@quorate/cmap-config'
import type { Machine } from '@quorate/core'
import { cpgTransport } from '@quorate/cpg-transport'
import { type OpenNode, openNode } from '@quorate/server'
import { Probe } from '@quorate/server/internal/playground'
import { openStorage } from '@quorate/storage'
import { service } from '../src/serve.ts'

// Ctrl-C at the terminal also reaches this process. Ignore it: the node runs until its parent process
// disconnects.
process.on('SIGINT', () => {})
process.on('disconnect', () => process.exit())

const [nodeid, path = '', advertise, playgroundUrl] = process.argv.slice(2)
const probe = new Probe()
const node = await openNode(service, {
  group: 'quorate',
  prefix: 'quorate.',
  map: await Cmap.open(),
  insecure: true,
  log: null,
  advertise,
  playgroundUrl: playgroundUrl || undefined,
  ...probe.options(Number(nodeid), cpgTransport(), await openStorage({ path })),
})

const methods = {
  listen: (_: null, listener?: Server) => void node.app.server.listen(listener),
  report: (isSlow: boolean) => probe.report(node as OpenNode<Machine>, isSlow),
  async addToken(token: string) {
    await node.replica.ready()
    await node.service.identities.addToken('developer', token, { role: 'operator' })
  },
}

export type Methods = typeof methods

process.on('message', async ([id, method, input]: [number, keyof Methods, never], listener) =>
  process.send?.([id, await methods[method](input, listener as Server)]),
)
process.send?.([0])
