// Event streams, over real sockets.

import { setTimeout as sleep } from 'node:timers/promises'
import { equal, is, match } from 'uvu/assert'
import { Waits } from '../define.ts'
import { type Nodes, nodesSuite, pathOf } from '../service.test-support.ts'
import { LockEvents, unreadMax } from './events.ts'

const test = nodesSuite('events')

interface ReceivedEvent {
  readonly event: string
  // biome-ignore lint/suspicious/noExplicitAny: tests read any field of an answer.
  readonly data: any
}

class Reader {
  readonly received: ReceivedEvent[] = []
  readonly ended: Promise<void>
  readonly #controller = new AbortController()

  constructor(response: Response) {
    this.ended = this.#read(response).catch(() => undefined)
  }

  static async open({ urls }: Nodes, query: string, node = 1): Promise<Reader> {
    const reader = new Reader(await fetch(`${urls[node - 1]}/events?${query}`))
    await reader.next('current')
    return reader
  }

  /** Removes and returns the first event of this name. Waits for it if needed. */
  async next(event: string): Promise<ReceivedEvent['data']> {
    for (;;) {
      const place = this.received.findIndex((each) => each.event === event)
      if (place >= 0) return this.received.splice(place, 1)[0]?.data
      await sleep(2)
    }
  }

  async close(): Promise<void> {
    this.#controller.abort()
    await this.ended
  }

  async #read({ body }: Response): Promise<void> {
    let text = ''
    const options = { signal: this.#controller.signal }
    const sink = new WritableStream<string>({
      write: (part) => {
        const parts = (text + part).split('\n\n')
        text = parts.pop() ?? ''
        for (const each of parts) this.#take(each)
      },
    })
    await body?.pipeThrough(new TextDecoderStream()).pipeTo(sink, options)
  }

  #take(text: string): void {
    const [, event = '', data = ''] = /^event: (.*)\ndata: (.*)$/.exec(text) ?? []
    if (event !== '') this.received.push({ event, data: JSON.parse(data) })
  }
}

test('a stream reports only changes of locks with its prefix', async ({ nodes }) => {
  const reader = await Reader.open(nodes, 'lock=wanted/', 2)
  const session = await nodes.openSession()
  await nodes.acquire(session, 'other')
  await nodes.acquire(session, 'x', { wants: [{ mode: 'exclusive', lock: 'wanted/x' }] })
  equal(await reader.next('changed'), { type: 'changed', lock: 'wanted/x' })
  await nodes.release(session, 'x')
  equal(await reader.next('changed'), { type: 'changed', lock: 'wanted/x' })
  equal(reader.received, [])
  await reader.close()
})

test("a session's stream reports its grants and losses", async ({ nodes }) => {
  const [session, other] = [await nodes.openSession(), await nodes.openSession()]
  const reader = await Reader.open(nodes, `session=${encodeURIComponent(session)}`, 3)
  const losses = await Reader.open(nodes, `losses=${encodeURIComponent(session)}`, 3)
  await nodes.acquire(other, 'its')
  const { body } = await nodes.acquire(session, 'its2')
  equal(await reader.next('granted'), { type: 'granted', session, id: 'its2', tokens: [body.tokens.its2] })
  await nodes.ask('POST', '/operator/force-release', { lock: 'its2' })
  is((await reader.next('lost')).reason, 'forced')
  await nodes.ask('DELETE', pathOf(session))
  is((await reader.next('session-ended')).reason, 'closed')
  await losses.next('session-ended')
  equal([reader.received, losses.received.map(({ event }) => event)], [[], ['lost']])
  await reader.close()
  await losses.close()
})

test('a stream must select exactly one kind of events', async ({ nodes }) => {
  for (const query of ['', '?lock=a&session=b']) {
    const { status, body } = await nodes.ask('GET', `/events${query}`)
    is(status, 400)
    is(body.error.message, 'Give exactly one of lock, session and losses')
  }
})

test('a client that does not read is notified that it missed events, and its queue stays short', async ({
  nodes,
}) => {
  const { service } = nodes.node()
  const waits = new Waits(service.replica)
  const events = new LockEvents(
    service,
    waits,
    { lock: 'many/', scope: { has: () => true } },
    () => undefined,
  )
  match(events.next(), /^event: current\n/)
  const session = await nodes.openSession()
  const wants = Array.from({ length: 64 }, (_, n) => ({ mode: 'exclusive', lock: `many/${n}` }))
  const heard = new Promise<void>((resolve) => {
    waits.subscribe((event) => event?.type === 'granted' && event.id === 'last' && resolve())
  })
  for (let round = 0; round < 4; round++) {
    await nodes.acquire(session, 'many', { wants })
    await nodes.release(session, 'many')
  }
  await nodes.acquire(session, 'last')
  await heard
  const unread = events.next()
  is(unread.length < unreadMax + 200, true)
  match(unread, /many\/\d+"\}\n\nevent: missed\ndata: \{\}\n\n$/)
  is(events.next(), '')
  events.close()
  waits.close()
})

test('a stream reports when its node loses the majority, and when the majority is back', async ({
  nodes,
}) => {
  const reader = await Reader.open(nodes, 'lock=', 3)
  nodes.network.partition([[1, 2], [3]])
  await reader.next('no-quorum')
  const session = await nodes.openSession()
  nodes.network.heal()
  await reader.next('current')
  await nodes.acquire(session, 'again')
  while ((await reader.next('changed')).lock !== 'again');
  await reader.close()
})

test('streams end when the service shuts down', async ({ nodes }) => {
  const reader = await Reader.open(nodes, 'lock=', 2)
  await nodes.node(2).app.close()
  await reader.ended
})

test.run()
