// A client stops reading while the node has many tiny messages for it. The node must not queue a separate
// write for each of them, and the client must still get the last message once it reads again.

import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import { mock } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { RawSocket } from '@quorate/test-support/raw-socket'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { ok } from 'uvu/assert'
import { type CounterGroup, openCounters } from '../counter.test-support.ts'

const test = suite('limit on queued writes')

/** Together, these messages fit into the 16 KiB that a socket buffers before it asks for backpressure. */
const messageCount = 100

/** Allows for a few queued messages and those after the stall, each of which takes several writes. */
const writesMax = 50

/** A connection on which the test can make the node send tiny messages. */
interface Client extends Disposable {
  /** Makes the node send a message. The numbers count from 1. */
  provoke(messageNumber: number): unknown

  hasReceived(messageNumber: number): boolean
}

const clients: Readonly<Record<string, (group: CounterGroup) => Promise<Client>>> = {
  async 'pong frames'(group) {
    const { webSocket } = await RawSocket.open(group.url(1))
    const pongs = new Set<string>()
    webSocket.on('pong', (data) => pongs.add(`${data}`))

    return {
      provoke: (messageNumber) => webSocket.ping(`${messageNumber}`),
      hasReceived: (messageNumber) => pongs.has(`${messageNumber}`),
      [Symbol.dispose]: () => webSocket.terminate(),
    }
  },

  async 'short messages on a WebSocket'(group) {
    const { webSocket, heads } = await RawSocket.open(group.url(1))

    return {
      provoke: () => webSocket.send('["ping"]'),
      // The node's greeting is a pong, too.
      hasReceived: (messageNumber) => heads.filter(([type]) => type === 'pong').length > messageNumber,
      [Symbol.dispose]: () => webSocket.terminate(),
    }
  },

  async 'events of a watch on a WebSocket'(group) {
    const socket = await RawSocket.open(group.url(1))
    const { body } = await socket.begin('/watches/changes')

    return { ...(await followCounter(group, body)), [Symbol.dispose]: () => socket.webSocket.terminate() }
  },

  async 'server-sent events'(group) {
    const request = get(`${group.url(1)}/watches/changes`, { agent: false })
    const [response] = (await once(request, 'response')) as [IncomingMessage]

    return { ...(await followCounter(group, response)), [Symbol.dispose]: () => response.destroy() }
  },
}

/** Resolves once the watch has delivered the counter's initial value. */
async function followCounter(
  group: CounterGroup,
  events: NodeJS.ReadableStream,
): Promise<Pick<Client, 'provoke' | 'hasReceived'>> {
  let received = ''
  events.on('data', (chunk) => {
    received += chunk
  })
  const hasReceived = (value: number): boolean => received.includes(`{"value":${value}}`)

  await waitUntil(() => hasReceived(0))
  return { provoke: () => group.node(1).replica.submit.add(1), hasReceived }
}

/** Lets the node handle a message on its own, so that its response cannot be batched with the next one. */
async function passTurns(): Promise<void> {
  for (let turn = 0; turn < 5; turn++) await nextTurn()
}

for (const [name, openClient] of Object.entries(clients)) {
  test(`${name} do not pile up as separate writes while the client is not reading`, async () => {
    await using group = await openCounters({ insecure: true })
    const accepted = once(group.node(1).app.server, 'connection')
    using client = await openClient(group)
    const [serverSocket] = (await accepted) as [Socket]
    const write = mock.method(serverSocket, 'write')

    // Like a socket whose buffer in the kernel is full, a corked socket completes no write.
    serverSocket.cork()
    for (let messageNumber = 1; messageNumber <= messageCount; messageNumber++) {
      await client.provoke(messageNumber)
      await passTurns()
    }
    ok(!client.hasReceived(messageCount))

    serverSocket.uncork()
    await waitUntil(() => client.hasReceived(messageCount))

    const writes = write.mock.callCount()
    ok(writes > 0 && writes <= writesMax, `The node made ${writes} writes`)
  })
}

test('health checks queue no pings for a client that sends pongs without reading', async () => {
  const unreadMs = 600_000
  using timers = mockIntervals()
  await using group = await openCounters({ insecure: true, unreadMs })
  const accepted = once(group.node(1).app.server, 'connection')
  using socket = await RawSocket.open(group.url(1))
  const [serverSocket] = (await accepted) as [Socket]
  const write = mock.method(serverSocket, 'write')

  // The real clock hardly advances, so the client seems just as responsive as one that sends pongs.
  serverSocket.cork()
  for (let check = 0; check < messageCount; check++) {
    timers.run(unreadMs / 4)
    await passTurns()
  }
  serverSocket.uncork()
  await socket.call('/queries/admin/time')

  const writes = write.mock.callCount()
  ok(writes > 0 && writes <= writesMax, `The node made ${writes} writes`)
})

/** Records the calls of `setInterval`, so that a test can run the intervals of a given period early. */
function mockIntervals(): Disposable & { run(periodMs: number): void } {
  const { mock: recorder } = mock.method(globalThis, 'setInterval')

  return {
    run(periodMs) {
      const calls = recorder.calls.filter((call) => call.arguments[1] === periodMs)
      ok(calls.length > 0, `No interval has a period of ${periodMs} ms`)
      for (const call of calls) call.arguments[0]()
    },
    [Symbol.dispose]: () => recorder.restore(),
  }
}

test.run()
