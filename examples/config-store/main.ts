// A configuration store without @quorate/server: app.ts embeds the replica. README.md shows how to use it.
// npm run example -- config-store --dev

import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { Cmap, MemoryMap } from '@quorate/cmap-config'
import { MemoryNetwork } from '@quorate/core'
import { cpgTransport } from '@quorate/cpg-transport'
import { openStorage } from '@quorate/storage'
import { openApp } from './app.ts'

const { values: options } = parseArgs({
  options: {
    dev: { type: 'boolean' },
    storage: { type: 'string' },
    port: { type: 'string', default: '8080' },
    help: { type: 'boolean' },
  },
})
const port = Number(options.port)
const interrupted = new Promise<void>((stop) =>
  process.on('SIGINT', () => stop()).on('SIGTERM', () => stop()),
)

if (options.dev) {
  const voters = [1, 2, 3]
  const network = new MemoryNetwork({ nodes: voters })
  const open = (nodeid: number, map = new MemoryMap()) =>
    openApp({ transport: network.node(nodeid), voters, map, port: port && port + nodeid - 1 })

  const map = new MemoryMap()
  await using first = await open(1, map)
  await using _second = await open(2)
  {
    await using third = await open(3)
    await third.replica.ready()
    console.log('\nNode 3 stops, misses a write, and joins again without any data:')
  }

  await first.replica.submit.put({ key: '/greeting', value: 'hello' })
  await using joiner = await open(3)
  const greeting = await joiner.replica.read(({ entries }) => entries.get('/greeting'))
  console.log(`Node 3 reads /greeting: ${greeting?.value}`)

  console.log('\nA key changes in the CMAP of node 1, and all nodes follow. They then run until Ctrl-C:')
  await map.set('quorate.config-store.valueBytesMax', 'uint32', 16)
  await interrupted
} else if (options.storage) {
  await using map = await Cmap.open()
  const storage = await openStorage({ path: resolve(options.storage) })
  // The voters are the nodes of corosync.conf.
  await using app = await openApp({ transport: cpgTransport(), storage, map, port })
  await Promise.race([
    interrupted,
    new Promise((_, fail) => app.replica.on('stopped', ({ error }) => fail(error))),
  ])
} else {
  console.log('Usage: config-store (--dev | --storage DIR) [--port N]')
  process.exitCode = options.help ? 0 : 2
}
