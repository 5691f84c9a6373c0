// Runs one node for the `watches` benchmark.
//
// Usage: node.ts DATA_DIRECTORY

import { limitGarbage } from '@quorate/server'
import { serveCommands } from '../support/line-program.ts'
import { openBenchmarkNode } from '../support/open-node.ts'
import { port, service } from './service.ts'

limitGarbage()

// Without access tokens all watches count as one client's, so raise the per-client limit.
const node = await openBenchmarkNode(service, 'watches', process.argv[2] as string, {
  streamsPerClientMax: 20_000,
})
await node.listen(port, '0.0.0.0')

// There are no commands. This only reports that the node is ready, and waits until stdin is closed.
await serveCommands({})
await node.close()
