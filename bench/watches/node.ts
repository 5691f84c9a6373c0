// One node of the benchmark `watches`. Its argument is the data directory.

import { limitGarbage } from '@quorate/server'
import { serveCommands } from '../support/line-program.ts'
import { openBenchNode } from '../support/open-node.ts'
import { port, service } from './service.ts'

limitGarbage()
// Without tokens, all watches belong to one client.
const node = await openBenchNode(service, 'watches', process.argv[2] as string, {
  streamsPerClientMax: 20_000,
})
await node.listen(port, '0.0.0.0')
await serveCommands({})
await node.close()
