// Sends every read in the OpenAPI document to a node that lost its disk and is cut off. The node must not
// present its initial state as the group's data (C1.3). The store has the same sweep for etcd's methods.

import { StoreClient } from '@quorate/client'
import { MemoryDisk } from '@quorate/core'
import { formatTarget, type Parts, readRoutes, sampleOf } from '@quorate/test-support/openapi'
import { suite } from 'uvu'
import { equal, is } from 'uvu/assert'
import { type Nodes, openNodes, timeouts } from '../../services/quorate/src/program.test-support.ts'

/** The routes that a blank node responds to, grouped by the reason. */
const exempt: Readonly<Record<string, readonly string[]>> = {
  'It uses no state': ['/admin/openapi.json', '/openapi.json', '/websocket', '/queries/admin/identity'],
  'It describes the node, or its own log': [
    '/metrics',
    '/metrics/jobs',
    '/queries/admin/load',
    '/queries/admin/log',
    '/queries/admin/logChanges',
    '/queries/admin/logState',
    '/queries/admin/replica',
    '/queries/admin/status',
    '/queries/admin/timeline',
    '/queries/cluster/absentServices',
    '/watches/admin/log',
    '/watches/admin/status',
    '/watches/admin/timeline',
  ],
  'It denies this sweep, which has no token': ['/backup', '/queries/admin/identities'],
  "Only the operator's socket serves it": ['/queries/admin/checkRecovery'],
  'It returns the CA that this node uses, which `doctor` needs without a majority': ['/tls/ca'],
  'It needs a managed cluster': ['/queries/cluster/roster', '/queries/cluster/tokens'],
}

/** A stream can also report this as its first event (C1.8). */
async function isUnavailable({ status, body }: Response): Promise<boolean> {
  for await (const chunk of body ?? []) {
    const [, event] = /^event: (.*)/m.exec(Buffer.from(chunk).toString()) ?? []
    if (event !== undefined) return event === 'no-quorum'
  }
  return status === 503
}

/** The name of a key, and also of a group setting. */
const name = 'store.bytesMax'

const test = suite('sweep of a blank node')
let nodes: Nodes

test.before(async () => {
  let isWiped = false
  nodes = await openNodes({
    optionsOf: () => (isWiped ? { storage: new MemoryDisk().open(), limits: { deadlineMs: 100 } } : {}),
  })

  await using store = new StoreClient({ urls: [nodes.url(1)], ...timeouts })
  await store.put(name, 'confirmed')

  await nodes.crash(3)
  nodes.network.partition([[1, 2], [3]])
  isWiped = true
  await nodes.restart(3)
})

test.after(() => nodes.close())

test("each read of the group's data is unavailable, even if it may be stale", async () => {
  const exemptRoutes = Object.values(exempt).flat()
  const served: string[] = []

  for (const { isRead, method, template, schema } of await readRoutes(nodes.url(1))) {
    if (!isRead) continue

    const { path = {}, query = {}, body } = sampleOf(schema, '', name) as Parts
    const mayBeStale = schema.properties?.['query']?.properties?.['stale'] !== undefined
    const target = formatTarget(
      template,
      { path, query: mayBeStale ? { ...query, stale: true } : query },
      'path',
    )

    const headers = body === undefined ? {} : { 'content-type': 'application/json' }
    const response = await fetch(nodes.url(3) + target, { method, headers, body: JSON.stringify(body) })

    if (exemptRoutes.includes(template)) {
      is.not(response.status, 503, template)
      await response.body?.cancel()
    } else if (!(await isUnavailable(response))) {
      served.push(template)
    }
  }

  equal(served, [])
})

test('a client gets its stale read from the next node', async () => {
  for (const webSocket of [true, false]) {
    await using store = new StoreClient({ urls: [nodes.url(3), nodes.url(1)], webSocket, ...timeouts })
    is((await store.get(name, { stale: true }))?.value, 'confirmed')
  }
})

test.run()
