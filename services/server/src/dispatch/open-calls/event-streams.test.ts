import { once } from 'node:events'
import type { Readable } from 'node:stream'
import { mock } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { anybody } from '../../access/admission.ts'
import { FairScheduler } from '../../overload/fair-scheduler.ts'
import { defaultHttpLimits } from '../../overload/limits.ts'
import { type EventFeed, openEventStream, type StreamOptions, StreamPacer } from './event-streams.ts'
import { OpenCalls } from './open-calls.ts'

const createNode = (): StreamOptions => ({
  openCalls: new OpenCalls(() => defaultHttpLimits),
  majority: {} as never,
  pacer: new StreamPacer(),
  scheduler: new FairScheduler(),
})

/** Opens a stream, and returns it as a client would read it. */
function open(feed: (wake: () => void) => EventFeed, node = createNode()): Readable {
  return openEventStream(node, { identity: anybody, client: '' }, feed, { needsMajority: false })
}

/** Opens a stream whose events the test emits. */
function openWithEmitter(node: StreamOptions) {
  const unread: string[] = []
  const received: string[] = []
  let wake = (): void => {}
  const stream = open((wakeStream) => {
    wake = wakeStream
    return { next: () => unread.splice(0).join(''), close() {} }
  }, node)
  stream.on('data', (text) => received.push(String(text)))

  const emit = (text: string): void => {
    unread.push(text)
    wake()
  }
  return { stream, received, emit }
}

for (const [title, otherStreamCount, padding, expected] of [
  ['on an idle node, each event is sent immediately', 0, '', ['a', 'b', 'c', 'd']],
  ['if many streams write, events are sent together', 100, '', ['a', 'bcd']],
  ['after a long write, events are sent together', 0, ' '.repeat(100_000), ['a', 'bcd']],
] as const) {
  test(title, async () => {
    let nowMs = 0
    mock.timers.enable({ apis: ['setTimeout'] })
    mock.method(performance, 'now', () => nowMs)
    const advance = async (ms: number): Promise<void> => {
      await turn()
      nowMs += ms
      mock.timers.tick(ms)
      await turn()
    }

    const node = createNode()
    const streams = Array.from({ length: otherStreamCount + 1 }, () => openWithEmitter(node))
    await advance(50)

    for (const text of [`a${padding}`, ...'bcd']) {
      for (const { emit } of streams) emit(text)
      await advance(1)
    }

    // Together with the 4 ms above, this covers the longest possible pause of 50 ms.
    await advance(46)
    mock.reset()
    for (const { stream } of streams) stream.destroy()

    // A stream starts with the comment ':'.
    equal(
      streams.at(-1)?.received.map((text) => text.trim()),
      [':', ...expected],
    )
  })
}

test('a stream without events immediately sends a comment, which flushes the headers', () => {
  const stream = open(() => ({ next: () => '', close() {} }))
  const first = stream.read()

  stream.destroy()

  is(`${first}`, ':\n\n')
})

test('a closed feed is not asked for events, even if a heartbeat was sent just before', async () => {
  mock.timers.enable({ apis: ['setInterval', 'setTimeout'] })
  mock.method(performance, 'now', () => 0)

  let wake = (): void => {}
  const stream: Readable = open((wakeStream) => {
    wake = wakeStream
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

  // The first heartbeat is due after 5 s.
  mock.timers.tick(4_990)

  // `wake` sets a timer, which would ask the feed after its pause. But the heartbeat is sent first, and then
  // this test closes the stream.
  wake()
  mock.timers.tick(10)
  await turn()
  stream.destroy()
  await once(stream, 'close')
  mock.timers.tick(50)
  mock.reset()
})

test('a stream that is opened during shutdown closes immediately', async () => {
  const node = createNode()
  node.openCalls.end()

  const stream = open(() => ({ next: () => '', close() {} }), node)
  stream.resume()
  await once(stream, 'end')
})

test.run()
