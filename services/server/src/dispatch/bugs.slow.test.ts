// Tests that each kind of bug in a service is reported with its own error code and the correct outcome.

import { once } from 'node:events'
import { connect as connectTcp } from 'node:net'
import { type Connection, connect, type ServiceError } from '@quorate/client'
import { defineMachine, Table } from '@quorate/core'
import { encodeFrame, handshake } from '@quorate/test-support/raw-socket'
import { pino } from 'pino'
import { test } from 'uvu'
import { equal, is, match, not } from 'uvu/assert'
import { z } from 'zod'
import { patientLimits } from '../counter.test-support.ts'
import { DevGroup } from '../node/dev-group.ts'
import { defineService } from '../service/define-service.ts'
import { query } from '../service/shorthand.ts'

function secretBug(): never {
  throw new TypeError('secret')
}

const asyncSchema = z.string().refine(async () => true)

const machine = defineMachine({
  name: 'bugs',
  version: 1,
  initial: () => ({ rows: new Table<number>() }),
  inputs: { crash: z.void(), check: asyncSchema, set: z.string() },
  reducers: { crash: secretBug, check() {}, set: ({ rows }, key) => void rows.set(key, 1) },
})

const selections = {
  throws: secretBug,
  promises: (async () => secretBug()) as () => unknown,
  iterates: ({ rows }: { rows: Pick<Table<number>, 'range'> }) => rows.range({ limit: 1 }) as unknown,
  checks: query(asyncSchema, () => 0),
}

const service = defineService({
  machine,
  commands: { crash: 'client', check: 'client', set: 'client' },
  queries: selections,
  watches: { ...selections, rows: ({ rows }) => rows },
})

const callAll = ({ submit, query, watch }: Connection<typeof service>) =>
  [
    [submit.crash(), 'reducer-failed'],
    [submit.check('a'), 'schema-failed'],
    [query.checks('a'), 'schema-failed'],
    [query.throws(), 'query-failed'],
    [query.promises(), 'query-async'],
    [query.iterates(), 'bad-result'],
    [watch.checks('a').next(), 'schema-failed'],
    [watch.throws().next(), 'query-failed'],
    [watch.promises().next(), 'query-async'],
    [watch.iterates().next(), 'query-failed'],
  ] as const

async function open(showsBugs: boolean) {
  const errors: string[] = []
  const log = pino({ level: 'error' }, { write: (line) => void errors.push(line) })
  return Object.assign(await DevGroup.open(service, { log, limits: patientLimits, showsBugs }), { errors })
}

for (const showsBugs of [false, true]) {
  test(`each bug has its code, and its details reach ${showsBugs ? 'the developer' : 'only the log'}`, async () => {
    await using group = await open(showsBugs)
    await using client = connect<typeof service>(group.url(1), { responseTimeoutMs: 60_000 })
    const calls = callAll(client)

    const errors = (await Promise.all(calls.map(([call]) => call.catch((error) => error)))) as ServiceError[]
    equal(
      errors.map(({ code, outcome }) => `${code} ${outcome}`),
      calls.map(([, code]) => `${code} unapplied`),
    )

    const messages = errors.map(({ message, details }) => `${message} ${details['stack']}`)

    // These three calls run `secretBug` directly: `submit.crash`, `query.throws` and `watch.throws`.
    for (const index of [0, 3, 7]) {
      ;(showsBugs ? match : not.match)(messages[index] as string, /: secret .*secretBug/s)
    }

    if (!showsBugs) not.match(messages.join(), 'secret')
    is(group.errors.length, calls.length)
    is(group.errors.filter((line) => line.includes('secretBug')).length, 3)

    const response = await group.node(1).app.inject({ method: 'POST', url: '/commands/crash' })
    is(response.json().error.outcome, 'unapplied')
  })
}

test('a client that hangs up is not logged as an error', async () => {
  const group = await open(false)
  const { replica } = group.node(1)
  await Promise.all(
    Array.from({ length: 500 }, (_, index) => replica.submit.set(`${index}`.padEnd(1000, 'x'))),
  )

  const post = (path: string, body: string, length = body.length): string =>
    `POST ${path} HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\ncontent-length: ${length}\r\n\r\n${body}`
  const calls = encodeFrame('["call",1,"/commands/set"]\n"a"\x1e["call",2,"/watches/rows"]')
  const requests = [
    post('/commands/set', '"a', 100),
    post('/commands/set', '"a"'),
    post('/watches/rows', ''),
    handshake + calls.toString('latin1'),
    'GET /openapi.json HTTP/1.1\r\nhost: localhost\r\n\r\n',
  ]

  for (const request of requests) {
    for (const hangUp of ['destroy', 'resetAndDestroy', 'end'] as const) {
      // The first request has an incomplete body, so there is no response to wait for.
      for (const waitsForData of request.endsWith('"a') ? [false] : [false, true]) {
        const socket = connectTcp(Number(new URL(group.url(1)).port), '127.0.0.1')
        await once(socket, 'connect')
        await new Promise((written) => socket.write(request, 'latin1', written))
        if (waitsForData) await once(socket, 'data')
        socket[hangUp]()
        await replica.submit.set('a')
        socket.destroy()
      }
    }
  }

  await group.close()

  equal(group.errors, [])
})

test("an input that the service turns into a value that the log cannot carry is the service's bug", async () => {
  const visits = defineMachine({
    name: 'visits',
    version: 1,
    initial: () => ({}),
    inputs: { visit: z.string().transform((text) => new URL(text)), note: z.unknown() },
    reducers: { visit() {}, note() {} },
  })
  const visitService = defineService({ machine: visits, commands: { visit: 'client', note: 'client' } })
  const errors: string[] = []
  const log = pino({ level: 'error' }, { write: (line) => void errors.push(line) })
  await using group = await DevGroup.open(visitService, { log, limits: patientLimits, showsBugs: false })

  async function post(command: string, payload: string, key?: string): Promise<string> {
    const headers = { 'content-type': 'application/json', ...(key && { 'idempotency-key': key }) }
    const response = await group
      .node(1)
      .app.inject({ method: 'POST', url: `/commands/${command}`, headers, payload })
    const { code, outcome, message } = response.json().error
    return `${response.statusCode} ${code} ${message} ${outcome}`
  }

  for (const key of [undefined, 'once']) {
    match(await post('visit', '"http://example.test"', key), /^500 bad-command .*'visit'/)
    match(errors.pop() ?? '', /command 'visit'.*URL/)

    // A client's own input that is too deep is still the client's mistake, also just below the limit.
    for (const levels of [500, 550]) {
      match(await post('note', '['.repeat(levels) + ']'.repeat(levels), key), /^400 bad-request .*'note'/)
    }
  }
  equal(errors, [])
})

test('both errors of a failed `using` block reach the log and the developer', async () => {
  function failTwice(): never {
    using _ = { [Symbol.dispose]: secretBug }
    throw new Error('no paper')
  }
  const failing = defineService({ machine, queries: { failTwice } })
  await using group = await DevGroup.open(failing, { log: null, limits: patientLimits, showsBugs: true })

  const response = await group.node(1).app.inject({ method: 'POST', url: '/queries/failTwice' })

  const { message, stack } = response.json().error
  match(message, 'no paper, secret')
  match(stack, /no paper.*secretBug/s)
})

test.run()
