// A configuration store without @quorate/server: app.ts embeds the replica. README.md shows how to use it.
//
//   npm run example -- config-store --dev

import { resolve as resolvePath } from 'node:path'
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

const interrupted = new Promise<void>((resolve) => {
  process.on('SIGINT', () => resolve())
  process.on('SIGTERM', () => resolve())
})

if (options.dev) {
  await runDemo()
} else if (options.storage) {
  await runOnCorosync(options.storage)
} else {
  console.log('Usage: config-store (--dev | --storage DIR) [--port N]')
  process.exitCode = options.help ? 0 : 2
}

/** Runs three nodes in this process, and demonstrates a state transfer and a live change of a setting. */
async function runDemo(): Promise<void> {
  const voters = [1, 2, 3]
  const network = new MemoryNetwork({ nodes: voters })

  function openNode(nodeid: number, map = new MemoryMap()) {
    // The nodes use consecutive ports, unless port 0 leaves the choice to the operating system.
    const nodePort = port === 0 ? 0 : port + nodeid - 1
    return openApp({ transport: network.node(nodeid), voters, map, port: nodePort })
  }

  const map = new MemoryMap()
  await using first = await openNode(1, map)
  await using _second = await openNode(2)
  {
    await using third = await openNode(3)
    await third.replica.ready()
    console.log('\nNode 3 stops, misses a write, and joins again without any data:')
  }

  await first.replica.submit.put({ key: '/greeting', value: 'hello' })
  await using joiner = await openNode(3)
  const greeting = await joiner.replica.read(({ entries }) => entries.get('/greeting'))
  console.log(`Node 3 reads /greeting: ${greeting?.value}`)

  console.log('\nA key changes in the CMAP of node 1, and all nodes follow. They then run until Ctrl-C:')
  await map.set('quorate.config-store.valueBytesMax', 'uint32', 16)
  await interrupted
}

/** Runs one node of a real cluster, whose voters default to the nodes in corosync.conf. */
async function runOnCorosync(directory: string): Promise<void> {
  await using map = await Cmap.open()
  const storage = await openStorage({ path: resolvePath(directory) })
  await using app = await openApp({ transport: cpgTransport(), storage, map, port })

  const failed = new Promise((_, reject) => app.replica.on('stopped', ({ error }) => reject(error)))
  await Promise.race([interrupted, failed])
}
