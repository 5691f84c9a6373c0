import { once } from 'node:events'
import type { Readable } from 'node:stream'
import { mock } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import type { Replica } from '@quorate/core'
import type { FastifyReply, FastifyRequest } from 'fastify'
import { test } from 'uvu'
import { equal, is, ok, throws } from 'uvu/assert'
import { Turns } from '../bounds/turns.ts'
import { type EventFeed, EventStreams } from './event-streams.ts'
import { defaultHttpLimits, type HttpLimits } from './limits.ts'

const streamsOf = (limits: Partial<HttpLimits> = {}): EventStreams =>
  new EventStreams({} as Replica, () => ({ ...defaultHttpLimits, ...limits }), new Turns())

/** Opens a stream, and returns it as a client would read it. */
function open(feed: (wake: () => void) => EventFeed, streams = streamsOf()): Readable {
  const request = {
    raw: {},
    identity: { name: 'reader' },
    routeOptions: { config: {} },
  } as unknown as FastifyRequest
  let stream: unknown
  const reply = {
    headers: () => reply,
    send: (given: unknown) => (stream = given),
  } as unknown as FastifyReply
  streams.send(request, reply, feed, { needsMajority: false })
  return stream as Readable
}

test('events that follow each other quickly are sent together, and none is lost', async () => {
  const events = Array.from({ length: 200 }, (_, place) => `${place} `)
  let unread = ''
  let wake = (): void => {}
  const stream = open((given) => {
    wake = given
    return {
      next() {
        const text = unread
        unread = ''
        return text
      },
      close() {},
    }
  })
  const received: string[] = []
  stream.on('data', (text) => received.push(String(text)))
  const beginMs = performance.now()
  for (const event of events) {
    unread += event
    wake()
    await turn()
  }
  while (received.join('').length < events.join('').length) await turn()
  // Writes are 50 ms apart (`intervalMs`), but timers may fire a fraction of a millisecond early.
  const writesMax = 2 + (performance.now() - beginMs) / 49
  stream.destroy()
  equal(received.join(''), events.join(''))
  is(received[0], '0 ', 'the first event is sent at once')
  ok(received.length <= writesMax, `${received.length} writes, but at most ${writesMax} were expected`)
})

test('a stream without events sends a comment at once, and with it the headers', () => {
  const stream = open(() => ({ next: () => '', close() {} }))
  const first = stream.read()
  stream.destroy()
  is(`${first}`, ':\n\n')
})

test('a closed feed is not asked for events, even if a heartbeat was sent just before', async () => {
  mock.timers.enable({ apis: ['setInterval', 'setTimeout'] })
  mock.method(performance, 'now', () => 0)
  let wake = (): void => {}
  const stream: Readable = open((given) => {
    wake = given
    return {
      next() {
        is(stream.destroyed, false)
        return ''
      },
      close() {},
    }
  })
  stream.resume()
  await turn()
  mock.timers.tick(4_990)
  // `wake` sets a timer, which would ask the feed after 50 ms. But the heartbeat is sent after 10 ms, and then this
  // test closes the stream.
  wake()
  mock.timers.tick(10)
  await turn()
  stream.destroy()
  await once(stream, 'close')
  mock.timers.tick(50)
  mock.reset()
})

test('a stream that is opened while the node shuts down ends at once', async () => {
  const streams = streamsOf()
  streams.end()
  const stream = open(() => ({ next: () => '', close() {} }), streams)
  stream.resume()
  await once(stream, 'end')
})

test('a refused stream does not count towards the limit of its client', () => {
  const streams = streamsOf({ streamsPerClientMax: 1 })
  const refuse = (): never => {
    throw new Error('too many')
  }
  for (let count = 0; count < 2; count++) throws(() => open(refuse, streams), /^too many$/)
  open(() => ({ next: () => '', close() {} }), streams).destroy()
})

test.run()
