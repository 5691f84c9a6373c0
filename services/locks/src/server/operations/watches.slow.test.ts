// Event streams, over real sockets.

import { waitUntil } from '@quorate/test-support/wait-until'
import { equal } from 'uvu/assert'
import { type Nodes, nodesSuite } from '../service.test-support.ts'

const test = nodesSuite('watches')

interface ReceivedEvent {
  readonly event: string
  // biome-ignore lint/suspicious/noExplicitAny: tests read any field of a response.
  readonly data: any
}

class Reader {
  readonly received: ReceivedEvent[] = []
  readonly ended: Promise<void>
  readonly #controller = new AbortController()

  constructor(response: Response) {
    this.ended = this.#read(response).catch(() => undefined)
  }

  /** Opens a watch, and reads its first item. */
  static async open({ urls }: Nodes, name: string, input: object, node = 1): Promise<Reader> {
    const request = {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(input),
    }
    const reader = new Reader(await fetch(`${urls[node - 1]}/watches/locks/${name}`, request))

    equal(await reader.next(), name === 'losses' ? { type: 'check' } : null)
    return reader
  }

  /** Removes and returns the first event of this name. Waits for it if needed. */
  async next(event = 'item'): Promise<ReceivedEvent['data']> {
    const find = (): number => this.received.findIndex((received) => received.event === event)
    await waitUntil(() => find() >= 0, event)
    return this.received.splice(find(), 1)[0]?.data
  }

  async close(): Promise<void> {
    this.#controller.abort()
    await this.ended
  }

  async #read({ body }: Response): Promise<void> {
    let text = ''
    const options = { signal: this.#controller.signal }
    const sink = new WritableStream<string>({
      write: (chunk) => {
        const messages = (text + chunk).split('\n\n')
        text = messages.pop() ?? ''
        for (const message of messages) this.#parseEvent(message)
      },
    })

    await body?.pipeThrough(new TextDecoderStream()).pipeTo(sink, options)
  }

  #parseEvent(text: string): void {
    const [, event = '', data = ''] = /^event: (.*)\ndata: (.*)$/.exec(text) ?? []
    if (event !== '') this.received.push({ event, data: JSON.parse(data) })
  }
}

test('a watch reports only changes of locks with its prefix', async ({ nodes }) => {
  const reader = await Reader.open(nodes, 'changes', { prefix: 'wanted/' }, 2)
  const session = await nodes.openSession()

  await nodes.acquire(session, 'other')
  await nodes.acquire(session, 'x', { wants: [{ mode: 'exclusive', lock: 'wanted/x' }] })
  equal(await reader.next(), ['wanted/x'])

  await nodes.release(session, 'x')
  equal(await reader.next(), ['wanted/x'])
  equal(reader.received, [])

  await reader.close()
})

test("a session's watch reports only that session's lost locks and its closing", async ({ nodes }) => {
  const session = await nodes.openSession()
  const other = await nodes.openSession()
  const losses = await Reader.open(nodes, 'losses', { session }, 3)
  await nodes.acquire(other, 'foreign')
  await nodes.acquire(session, 'own')

  for (const lock of ['foreign', 'own']) await nodes.submit('forceRelease', { lock })
  equal(await losses.next(), { type: 'lost', id: 'own', reason: 'forced' })

  await nodes.submit('closeSession', { session })
  equal([await losses.next(), losses.received], [{ type: 'session-ended', reason: 'closed' }, []])

  await losses.close()
})

test('if too many locks change together, a watch says that any may have changed', async ({ nodes }) => {
  const session = await nodes.openSession()
  for (let id = 0; id < 5; id++) {
    const wants = Array.from({ length: 64 }, (_, n) => ({ mode: 'exclusive', lock: `many/${id}/${n}` }))
    await nodes.acquire(session, `${id}`, { wants })
  }

  const reader = await Reader.open(nodes, 'changes', { prefix: 'many/' })
  await nodes.submit('closeSession', { session })

  // The item `null` means that any lock may have changed.
  while ((await reader.next()) !== null);

  await reader.close()
})

test('a watch reports when its node loses the majority, and continues when the majority is back', async ({
  nodes,
}) => {
  const reader = await Reader.open(nodes, 'changes', { prefix: 'again' }, 3)

  nodes.network.partition([[1, 2], [3]])
  await reader.next('no-quorum')
  const session = await nodes.openSession()
  await nodes.acquire(session, 'again')
  nodes.network.heal()

  equal(await reader.next(), ['again'])

  await reader.close()
})

test('watches close when the service shuts down', async ({ nodes }) => {
  const reader = await Reader.open(nodes, 'changes', {}, 2)
  await nodes.node(2).app.close()
  await reader.ended
})

test.run()
