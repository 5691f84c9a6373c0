// Through each adapter, clients try to use up a node's memory, its CPU time and its log.

import { defineMachine } from '@quorate/core'
import { collectGarbage } from '@quorate/test-support/collect-garbage'
import { RawSocket } from '@quorate/test-support/raw-socket'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { z } from 'zod'
import { defineService, operationsOf } from '../index.ts'
import { rejectionsMax } from './audit.ts'
import { adapters, deploy, post } from './guarantees.test-support.ts'

const machine = defineMachine({
  name: 'idle',
  version: 1,
  initial: () => ({}),
  inputs: { reset: z.void() },
  reducers: { reset() {} },
})
const define = operationsOf<typeof machine>()

/** This schema ignores unknown fields, so a client can pad its input. */
const defaults = { role: 'reader', input: z.object({}), result: z.unknown() } as const
const gates: (() => void)[] = []
const block = () => new Promise<void>((open) => gates.push(open))
const scan = { steps: 0, end: '' }

function* countSteps() {
  for (const endMs = performance.now() + 20_000; performance.now() < endMs;) yield scan.steps++
}

const service = defineService({
  machine,
  prefixKinds: ['accounts'],
  authenticate: (name) => ({ name }),
  commands: {
    reset: 'operator',
    slow: define.command({ ...defaults, role: 'client', run: block }),
    waiting: define.command({ ...defaults, role: 'client', waits: true, run: block }),
  },
  queries: {
    fast: define.query({ ...defaults, run: () => 'done' }),
    slowRead: define.query({ ...defaults, run: block }),
    scan: define.query({
      ...defaults,
      async run(_, call) {
        await call.read(() => {})
        const reading = call.read(async () => {
          for await (const _ of call.node.yielding(countSteps()));
          return 'complete'
        })
        scan.end = await reading.catch(({ code }) => code)
      },
    }),
  },
  watches: {
    quiet: define.watch({
      ...defaults,
      open() {
        void block()
        return () => []
      },
    }),
  },
})

const test = suite('exhaustion')
let stage: Awaited<ReturnType<typeof deploy>>
let url: string
let disconnect: AbortController

function abortCalls(): void {
  disconnect.abort()
  for (const open of gates.splice(0)) open()
}

test.before(async () => {
  stage = await deploy(service)
  url = stage.group.url(1)
})

test.before.each(() => {
  disconnect = new AbortController()
})

test.after.each(abortCalls)
test.after(() => stage.group.close())

interface Attack {
  readonly path: string
  readonly token: string
  readonly input: object
  readonly holdMs?: number
}

/** Each sender calls on a new connection, which stays open until `abortCalls`, and returns the status. */
const senders = {
  async http({ path, holdMs, ...call }: Attack): Promise<number> {
    const { signal } = disconnect
    const sent = post({ ...call, url, path: holdMs ? `${path}?holdMs=${holdMs}` : path }, signal)
    const response = await sent.catch((error) => (signal.aborted ? null : Promise.reject(error)))

    // Keep a reference, because fetch closes a response when it is garbage-collected.
    signal.addEventListener('abort', () => response)
    return response?.status ?? 0
  },
  async webSocket({ path, token, input, holdMs }: Attack): Promise<number> {
    const socket = await RawSocket.open(url)
    disconnect.signal.addEventListener('abort', () => socket.webSocket.terminate())
    return (await socket.begin(path, { token, body: JSON.stringify(input), options: { holdMs } })).status
  },
}

/** 60 kB of JSON, which take about 2 MB of heap. */
const padded = { padding: Array(600).fill(JSON.parse('['.repeat(50) + ']'.repeat(50))) }

function measureHeapMb(): number {
  collectGarbage()
  return process.memoryUsage().heapUsed / 2 ** 20
}

const longCalls = [
  { path: '/commands/slow' },
  { path: '/commands/waiting', holdMs: 50_000 },
  { path: '/queries/slowRead' },
  { path: '/watches/quiet' },
]

for (const adapter of ['http', 'webSocket'] as const) {
  const send = senders[adapter]
  const queryFast = (token: string, input: object) =>
    adapters[adapter]({ url, path: '/queries/fast', token, input })

  for (const call of longCalls) {
    test(`${adapter}: users who pad ${call.path} take limited memory, and leave room for others`, async () => {
      const beforeMb = measureHeapMb()
      let rejected = 0

      for (let count = 1; count <= 50; count++) {
        void send({ ...call, token: `user${count}`, input: padded }).then((status) => {
          if (status === 503) rejected += 1
        })
        await waitUntil(() => gates.length + rejected === count)
      }

      const grownMb = measureHeapMb() - beforeMb
      ok(grownMb < 64, `${grownMb} MB`)

      // Another user (Ann) can still make small calls, and a group identity can even make padded ones.
      equal(
        [await queryFast('ann', padded), await queryFast('ann', {}), await queryFast('reader', padded)],
        ['overloaded unapplied', 'done', 'done'],
      )

      abortCalls()
      await waitUntil(async () => (await queryFast('ann', padded)) === 'done')
    })
  }

  test(`${adapter}: a long read stops when its client disconnects, even if it is the call's second read`, async () => {
    Object.assign(scan, { steps: 0, end: '' })
    void send({ path: '/queries/scan', token: 'reader', input: {} })
    await waitUntil(() => scan.steps > 0)

    abortCalls()
    await waitUntil(() => scan.end !== '')

    is(scan.end, 'cancelled')
  })
}

for (const [title, tokenFor] of [
  ['users', (count: number) => `user${count}`],
  ['one identity', () => 'reader'],
] as const) {
  test(`the slow calls of ${title} on many WebSockets leave an operator room for concurrent calls`, async () => {
    const path = '/queries/slowRead'
    const input = { padding: 'x'.repeat(60_000) }
    for (let count = 0; count < 80; count++) void senders.webSocket({ path, token: tokenFor(count), input })
    await waitUntil(() => gates.length === 80)

    using socket = await RawSocket.open(url)
    for (let count = 0; count < 10; count++) void socket.begin(path, { token: 'operator', body: '{}' })
    await waitUntil(() => gates.length === 90)
  })
}

test('all users share a small audit quota for rejections, so that they cannot hide other rejections', async () => {
  const countLines = (): number => stage.audit.filter(({ status }) => status === 403).length
  const call = { url, path: '/commands/reset' }

  for (const send of Object.values(adapters)) {
    for (let count = 0; count < 15; count++) is(await send({ ...call, token: `user${count}` }), 'forbidden')
  }

  await adapters.webSocket({ ...call, token: 'client' })

  // The users have filled their shared quota, and the extra line is the rejection of 'client'.
  is(countLines(), rejectionsMax + 1)
})

test.run()
