// Tests of live values that need no node. test/service-simulation/watch-scenarios.ts tests the rest.

import { createServer } from 'node:http'
import { collectGarbage } from '@quorate/test-support/collect-garbage'
import { listen } from '@quorate/test-support/stand-in'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { connect } from '../../connect.ts'
import type { ServiceTypes } from '../calls.ts'
import type { Change } from './watches.ts'

interface Types extends ServiceTypes {
  readonly watches: {
    rows(input: number): readonly Change<{ readonly size: number }>[]
    pairs(): { key: string; after: number }[]
  }
}

type Service = { readonly types?: Types }

test('rows are typed as a map, and other arrays stay arrays', async () => {
  await using client = connect<Service>('http://127.0.0.1:1')

  const size: number | undefined = client.live.rows(1).getSnapshot().value?.get('a')?.size
  const after: number | undefined = client.live.pairs().getSnapshot().value?.[0]?.after

  equal([size, after], [undefined, undefined])
})

test('an unused live value is garbage collected, unless its `subscribe` function is still referenced', async () => {
  await using client = connect<Service>('http://127.0.0.1:1')
  const unused = new WeakRef(client.live.rows(1))
  const { subscribe } = client.live.rows(2)

  await waitUntil(() => {
    collectGarbage()
    return unused.deref() === undefined
  }, 'the value is freed')

  is(client.live.rows(2).subscribe, subscribe)
})

test('closing the client stops a live value that is waiting to retry', async () => {
  const server = createServer((_, response) =>
    response
      .writeHead(403, { 'quorate-node': 1 })
      .end(JSON.stringify({ error: { code: 'forbidden', message: 'No' } })),
  )

  const client = connect<Service>(await listen(server), { webSocket: false })
  const live = client.live.rows(1)

  live.subscribe(() => {})
  await waitUntil(() => live.getSnapshot().error?.code === 'forbidden', 'the watch is rejected')

  await client.close()
  await new Promise(setImmediate)

  is(live.getSnapshot().error?.code, 'unavailable')

  server.close()
})

test.run()
