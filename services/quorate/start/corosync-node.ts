// The child process that runs one node of `npm start -- --corosync` on a real Corosync daemon.
//
// Its parent, on-corosync.ts, controls it by calling the methods below over Node's IPC channel. A call is the
// message `[id, method, input]`, and its response is `[id, result]`.

import type { Server } from 'node:net'
import { Cmap } from '@quorate/cmap-config'
import type { Machine } from '@quorate/core'
import { cpgTransport } from '@quorate/cpg-transport'
import { type OpenNode, openNode } from '@quorate/server'
import { Probe } from '@quorate/server/internal/playground'
import { openStorage } from '@quorate/storage'
import { service } from '../src/serve.ts'

/** The id of the unsolicited response that tells the parent that the node is open. */
const readyId = 0

// Ctrl-C at the terminal also reaches this process, but the node should run until its parent disconnects.
process.on('SIGINT', () => {})
process.on('disconnect', () => process.exit())

const [nodeid, dataDirectory = '', advertisedUrl, playgroundUrl] = process.argv.slice(2)

// The probe observes the node's transport and storage for the playground's page.
const probe = new Probe()
const node = await openNode(service, {
  group: 'quorate',
  prefix: 'quorate.',
  map: await Cmap.open(),
  insecure: true,
  log: null,
  advertise: advertisedUrl,
  playgroundUrl: playgroundUrl || undefined,
  ...probe.options(Number(nodeid), cpgTransport(), await openStorage({ path: dataDirectory })),
})

const methods = {
  /** Serves clients on a socket that the parent opened outside of this network namespace. */
  listen(_input: null, listener?: Server): void {
    node.app.server.listen(listener)
  },

  report(isSlowMotion: boolean) {
    return probe.report(node as OpenNode<Machine>, isSlowMotion)
  },

  async addToken(token: string): Promise<void> {
    await node.replica.ready()
    await node.service.identities.addToken('developer', token, { role: 'operator' })
  },
}

export type Methods = typeof methods

/** The parent checks each input against its method's type, so `never` can stand for any of them here. */
type CallMessage = [id: number, method: keyof Methods, input: never]

process.on('message', async ([id, method, input]: CallMessage, listener) => {
  const result = await methods[method](input, listener as Server)
  process.send?.([id, result])
})

process.send?.([readyId])
