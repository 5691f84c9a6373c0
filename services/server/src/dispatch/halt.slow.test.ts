// While the states differ, a node serves no command, linearizable read, long poll or watch (R13.9).

import { text } from 'node:stream/consumers'
import { defineMachine, Rejection } from '@quorate/core'
import { RawSocket } from '@quorate/test-support/raw-socket'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { z } from 'zod'
import { patientLimits } from '../counter.test-support.ts'
import { defineService, operationsOf } from '../index.ts'
import { DevGroup } from '../node/dev-group.ts'
import { post, openers as sharedOpeners } from './guarantees.test-support.ts'

/** The replicas share this counter, so each of them stores another value for the same command. */
let calls = 0

const machine = defineMachine({
  name: 'seats',
  version: 1,
  initial: () => ({ noise: 0, free: 0 }),
  inputs: { release: z.void(), take: z.void() },
  reducers: {
    differ(state) {
      state.noise = ++calls
    },
    release: (state) => ++state.free,
    take(state) {
      if (state.free === 0) throw new Rejection('sold-out')
      return --state.free
    },
  },
})

/** Counts the calls that have started to wait. */
let waits = 0

function hasFreeSeat({ free }: { readonly free: number }): boolean {
  waits += 1
  return free > 0
}

const service = defineService({
  machine,
  commands: {
    release: 'client',
    take: { role: 'client', retry: { on: 'sold-out', when: hasFreeSeat } },
  },
  queries: {
    free: ({ free }) => free,
    awaitSeat: operationsOf<typeof machine>().query({
      summary: 'Waits for a free seat',
      role: 'reader',
      waits: true,
      input: z.void(),
      result: z.boolean(),
      run: (_, call) => call.until(hasFreeSeat, Boolean),
    }),
  },
  watches: { seats: ({ free }) => free },
})

const holding = { holdMs: 50_000 }

interface Call {
  readonly url: string
  readonly token: string
  readonly path: string
  readonly options: { readonly holdMs?: number; readonly stale?: boolean }
}

/** Each opener resolves with the body as soon as the response starts. */
const openers = {
  async http({ options, path, ...call }: Call): Promise<AsyncIterable<Uint8Array>> {
    const query = Object.entries(options).map(([name, value]) => `${name}=${value}`)
    const { body } = await sharedOpeners.http({ ...call, path: `${path}?${query.join('&')}` })
    return body
  },
  async webSocket({ url, token, path, options }: Call): Promise<AsyncIterable<Uint8Array>> {
    const socket = await RawSocket.open(url)
    const { body } = await socket.begin(path, { token, options })
    return body.once('close', () => socket.webSocket.close())
  },
}

async function open() {
  const group = await DevGroup.open(service, { log: null, limits: patientLimits })
  const token = await group.createToken('ann', { role: 'operator' })

  return {
    group,
    call: (path: string, options = {}): Call => ({ url: group.url(1), token, path, options }),
    async halt() {
      await group.node(2).replica.submit.differ()
      await waitUntil(() => group.nodes.every(({ replica }) => replica.status.statesDiffer))
    },
    [Symbol.asyncDispose]: () => group.close(),
  }
}

for (const name of ['http', 'webSocket'] as const) {
  /** Returns the result of a call, or its error's code and outcome. */
  const send = async (call: Call): Promise<unknown> => {
    const { result, error } = JSON.parse(await text(await openers[name](call)))
    return error === undefined ? result : `${error.code} ${error.outcome}`
  }

  test(`${name}: new calls are rejected, unless they accept stale data`, async () => {
    await using nodes = await open()
    const { group, call } = nodes
    await nodes.halt()

    const paths = [
      '/commands/release',
      '/commands/take',
      '/queries/free',
      '/queries/awaitSeat',
      '/watches/seats',
    ]
    for (const path of paths) {
      const waitsForSeat = path === '/commands/take' || path === '/queries/awaitSeat'
      is(await send(call(path, waitsForSeat ? holding : {})), 'states-differ unapplied', path)
    }

    is(await send(call('/queries/free', { stale: true })), 0)
    is(group.node(1).replica.state.free, 0)
  })

  test(`${name}: calls that are waiting when the halt starts are told`, async () => {
    await using nodes = await open()
    const { call } = nodes
    const body = await openers[name](call('/watches/seats'))
    const startWaiting = async (path: string) => {
      const waitsBefore = waits
      const response = send(call(path, holding))
      await waitUntil(() => waits > waitsBefore, path)
      return { response }
    }
    const command = await startWaiting('/commands/take')
    const query = await startWaiting('/queries/awaitSeat')

    await nodes.halt()

    is(await command.response, 'states-differ unknown')
    is(await query.response, 'states-differ unapplied')
    let events = ''
    for await (const chunk of body) {
      events += Buffer.from(chunk).toString()
      if (events.includes('event: no-quorum')) break
    }
    match(events, 'event: no-quorum')
  })
}

test('the health checks fail, while the status, tokens and backups work', async () => {
  await using nodes = await open()
  const { group, call } = nodes
  await nodes.halt()

  for (const path of ['/healthz', '/readyz']) {
    const response = await group.node(1).app.inject(path)
    equal([response.statusCode, response.json().error.code], [503, 'states-differ'])
  }

  is((await post(call('/queries/admin/status'))).status, 200)
  const token = await group.createToken('bob', { role: 'operator' })
  const backup = await fetch(`${group.url(3)}/backup`, { headers: { authorization: `Bearer ${token}` } })
  is(backup.status, 200)
  await backup.arrayBuffer()
})

test.run()
