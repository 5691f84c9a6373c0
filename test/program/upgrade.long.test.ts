// A group that runs only the lock service is upgraded to a version that also has the configuration store. The
// nodes are replaced one after the other, while clients continue.

import { LockClient, StoreClient } from '@quorate/client'
import { type Machine, MemoryNetwork } from '@quorate/core'
import { lockService } from '@quorate/locks'
import { combineServices, type OpenNode, openNode, type Service } from '@quorate/server'
import { storeService } from '@quorate/store'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { timeouts } from '../../services/quorate/src/program.test-support.ts'

const nodeids = [1, 2, 3]

const oldService = combineServices({ name: 'all', version: 1, parts: { locks: lockService } })
const newService = combineServices({
  name: 'all',
  version: 2,
  previous: oldService,
  parts: { locks: lockService, store: storeService },
})

test('a group gets a new service while clients use the old one', async () => {
  const network = new MemoryNetwork({ nodes: nodeids })
  const open = <M extends Machine>(service: Service<M>, nodeid: number): Promise<OpenNode<M>> =>
    openNode(service, {
      group: 'all',
      transport: network.node(nodeid),
      voters: nodeids,
      insecure: true,
      log: null,
    })

  const nodes: OpenNode<Machine>[] = await Promise.all(nodeids.map((nodeid) => open(oldService, nodeid)))
  const urls = await Promise.all(nodes.map((node) => node.listen(0)))

  await using client = new LockClient({ urls, ...timeouts })
  await using session = await client.openSession({ ttlMs: 60_000 })
  await using held = await session.acquire('held')
  let isOver = false

  /** Uses the lock service as often as possible until the upgrade is over. */
  async function work(): Promise<number> {
    let lastToken = 0
    while (!isOver) {
      await using lock = await session.acquire('steps')
      is(lock.token > lastToken, true)
      lastToken = lock.token
    }

    return lastToken
  }

  const working = work()

  const putAt = async (url: string): Promise<readonly [number, string]> => {
    const response = await fetch(`${url}/keys/a`, { method: 'PUT', body: 'x' })
    return [response.status, await response.text()]
  }

  for (const [index, node] of nodes.entries()) {
    await node.close()
    const next = await open(newService, nodeids[index] as number)
    nodes[index] = next
    await next.listen(Number(new URL(urls[index] as string).port))
    await next.replica.ready()
    if (index === 2) break

    // The store is unavailable until the last node has been replaced.
    const [status, text] = await putAt(urls[index] as string)
    is(status, 503)
    match(text, /"version-too-old".*does not run this part yet/)
  }

  await using store = new StoreClient({ urls, ...timeouts })
  // An empty store has revision 1, so revision 2 shows that none of the rejected puts was applied.
  is(await store.put('a', 'x'), 2)

  isOver = true
  is((await working) > held.token, true)
  is(held.signal.aborted, false)
  equal(
    (await client.get('held')).holders.map(({ token }) => token),
    [held.token],
  )

  await session.close()
  await Promise.all(nodes.map((node) => node.close()))
})

test.run()
