// Generates the reference pages and the client's types from the code. The results are committed, so that they
// can be read in the repository.

import { MemoryMap } from '@quorate/cmap-config'
import { MemoryDisk, MemoryNetwork } from '@quorate/core'
import { openNode } from '@quorate/server'
import { service } from 'quorate'
import { clientTypesPath, generateClientTypes } from './client-types.ts'
import { describeCommandLine } from './command-line.ts'
import { describeErrors } from './errors.ts'
import { describeMetrics, describeSettings } from './node.ts'
import { describePublicApi } from './public-api.ts'

/** Opens a one-node group. Unlike a `DevGroup`, it has a node list, and so all settings of a real cluster. */
async function openListedNode() {
  const node = await openNode(service, {
    group: 'reference',
    transport: new MemoryNetwork({ nodes: [1] }).node(1),
    storage: new MemoryDisk().open(),
    map: new MemoryMap({ 'nodelist.node.0.nodeid': 1, 'nodelist.node.0.ring0_addr': '127.0.0.1' }),
    insecure: true,
    log: null,
  })

  await node.replica.ready()
  return { ...node, url: await node.listen(0), [Symbol.asyncDispose]: node.close }
}

/** Returns the text of each page, by its path. */
export async function generateReference(): Promise<Map<string, string>> {
  await using node = await openListedNode()
  const metrics = node.collectMetrics()
  const labelNames = (name: string): string[] =>
    Reflect.get(metrics.getSingleMetric(name) ?? {}, 'labelNames') ?? []

  const pages = {
    'command-line': await describeCommandLine(),
    settings: await describeSettings(node.url),
    metrics: await describeMetrics(node.url, labelNames),
    errors: describeErrors(),
  }

  const notice = '<!-- Generated from the code. To update it, run: npm run docs -- --reference -->'
  const files = new Map(
    Object.entries(pages).map(([name, text]) => [`docs/reference/${name}.md`, `${notice}\n\n${text}\n`]),
  )
  files.set(clientTypesPath, await generateClientTypes(node.url))

  // This comes after all requests, because on a busy host it blocks until their idle connection times out.
  files.set('docs/reference/public-api.txt', describePublicApi())

  return files
}
