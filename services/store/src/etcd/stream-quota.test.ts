// The store offers streams over every protocol, which makes it the place to test their shared quota (C6.2).

import { RawSocket } from '@quorate/test-support/raw-socket'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { openNodes } from '../server/three-nodes.test-support.ts'
import { GrpcClient } from './client.test-support.ts'

test('streams over all protocols share one quota', async () => {
  await using group = (await openNodes({ limits: { deadlineMs: 60_000, streamsPerClientMax: 4 } })).group
  const url = group.url(1)
  using socket = await RawSocket.open(url)
  using grpc = new GrpcClient(url)

  /** The garbage collector would close the stream of a response that nobody keeps. */
  const readers: ReadableStreamDefaultReader<Uint8Array>[] = []
  const post = async (path: string, body: string): Promise<boolean> => {
    const headers = { 'content-type': 'application/json' }
    const response = await fetch(url + path, { method: 'POST', headers, body })
    const reader = (response.body as ReadableStream<Uint8Array>).getReader()
    readers.push(reader)

    // The gateway reports the error of a stream in its body, and not in its status.
    return !new TextDecoder().decode((await reader.read()).value).startsWith('{"error"')
  }

  const watch = { create_request: { key: Buffer.from('a') } }
  const openEach = async () => ({
    http: await post('/watches/store/changes', '{}'),
    webSocket: (await socket.begin('/watches/store/changes', { body: '{}' })).isStream,
    grpc: (await grpc.open('Watch/Watch').send(watch).next()).created === true,
    gateway: await post('/v3/watch', '{"create_request":{"key":"YQ=="}}'),
  })

  equal(await openEach(), { http: true, webSocket: true, grpc: true, gateway: true })
  equal(await openEach(), { http: false, webSocket: false, grpc: false, gateway: false })

  for (const reader of readers) await reader.cancel()
})

test.run()
