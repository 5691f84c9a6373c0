// A suite whose client talks to three nodes over real sockets.

import { LockClient, type LockSession } from '@quorate/client'
import { suite, type Test } from 'uvu'
import { Nodes } from '../server/service.test-support.ts'

/** Options of a client that gives up only if a request hangs, and not because the host is slow. */
export const timeouts = { responseTimeoutMs: 60_000, deadlineMs: 60_000 }

export interface ClientContext {
  nodes: Nodes
  urls: readonly string[]
  client: LockClient
}

export function clientSuite(name: string): Test<ClientContext> {
  const test = suite<ClientContext>(name)

  test.before(async (context) => {
    context.nodes = await Nodes.open()
    context.urls = context.nodes.urls
    context.client = new LockClient({ urls: context.urls, ...timeouts })
  })

  test.after(async ({ client, nodes }) => {
    await client.close()
    await nodes.close()
  })

  return test
}

export const openSessions = ({ client }: ClientContext, count: number): Promise<LockSession[]> =>
  Promise.all(Array.from({ length: count }, () => client.openSession({ ttlMs: 60_000 })))
