// Tests which events a service's users receive.

import { Readable } from 'node:stream'
import { declareEvents, defineMachine } from '@quorate/core'
import { RawSocket } from '@quorate/test-support/raw-socket'
import { test } from 'uvu'
import { equal, is, throws } from 'uvu/assert'
import { patientLimits } from '../../counter.test-support.ts'
import { DevGroup, defineService } from '../../index.ts'

const machine = defineMachine({
  name: 'news',
  version: 1,
  initial: () => ({}),
  events: declareEvents<string>(),
  reducers: {
    emit(_, events: readonly string[], ctx) {
      for (const event of events) ctx.emit(event)
    },
  },
})

const common = { machine, events: 'client', authenticate: (name: string) => ({ name }) } as const
const selective = defineService({
  ...common,
  // Only `true` selects an event, so a result that is merely truthy must not.
  userEvents: (event, { name }) => (event === 'truthy' ? ([] as never) : event === name || event === 'end'),
})
const options = { log: null, limits: patientLimits, insecure: false }

/**
 * Replays the events after a position over GET, POST and a WebSocket. For each, returns the events up to
 * `end`, or the error status.
 */
async function replay(url: string, token: string, position: string): Promise<(string | number)[]> {
  using socket = await RawSocket.open(url)
  const overHttp = async (method: string) => {
    const headers = { authorization: `Bearer ${token}`, 'last-event-id': position }
    const { status, body } = await fetch(`${url}/events`, { method, headers })
    return { status, body: Readable.from(body ?? [], { objectMode: false }) }
  }

  const responses = [
    overHttp('GET'),
    overHttp('POST'),
    socket.begin('/events', { token, options: { position } }),
  ]

  return await Promise.all(
    responses.map(async (response) => {
      const { status, body } = await response
      let text = ''
      for await (const part of body) {
        text += part
        if (text.includes('"end"')) break
      }

      return status === 200
        ? Array.from(text.matchAll(/^data: "(.*)"/gm), ([, event]) => event).join(' ')
        : status
    }),
  )
}

test('a user gets only the events that userEvents selects, and none without it', async () => {
  for (const [service, expected] of [
    [defineService(common), 403],
    [selective, 'user:ann end'],
  ] as const) {
    await using group = await DevGroup.open(service, options)
    const token = await group.createToken('worker', { role: 'client' })
    const { replica, waits } = group.node(1).service
    const position = `${waits.indexScope}.${replica.history.last}`

    for (const events of [['user:bob'], ['user:ann', 'truthy'], ['end']]) await replica.submit.emit(events)

    for (const received of await replay(group.url(1), 'ann', position)) equal(received, expected)

    // The filter does not apply to the group's own identities.
    for (const received of await replay(group.url(1), token, position)) {
      is(received, 'user:bob user:ann truthy end')
    }
  }
})

test('userEvents needs a role that users have, and each version needs its own', () => {
  throws(() => defineService({ machine, userEvents: () => true }), /needs events/)

  const next = defineMachine({
    name: 'news',
    version: 2,
    previous: machine,
    initial: () => ({}),
    reducers: {},
  })

  const inherited = {
    ...selective.definition,
    machine: next,
    previous: selective,
    breaks: ['events'] as const,
  }
  throws(() => defineService(inherited), /no version inherits/)

  defineService({ ...inherited, userEvents: () => false })
})

test.run()
