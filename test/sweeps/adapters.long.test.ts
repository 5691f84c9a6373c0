// Sends every call in the OpenAPI document to two identical groups, one over HTTP and the other over a
// WebSocket. Their responses, audit logs and metrics must match.

import { DevGroup } from '@quorate/server'
import { fieldsOf, type Parts, type Route, readRoutes, sampleOf } from '@quorate/test-support/openapi'
import { RawSocket, toOptions } from '@quorate/test-support/raw-socket'
import { RecordingLog } from '@quorate/test-support/recording-log'
import { test } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { service } from '../../services/quorate/src/serve.ts'
import { prefixesOf } from './neighbours.test-support.ts'

const identities = {
  reader: { role: 'reader' },
  ann: { role: 'client' },
  tenant: { role: 'operator', prefixes: prefixesOf('app/') },
  root: { role: 'operator' },
} as const

interface Call {
  readonly method: string
  readonly path: string
  readonly headers: Readonly<Record<string, string>>
  readonly body: string | undefined
}

async function openGroup() {
  const log = new RecordingLog()
  const rejections: object[] = []
  const nodes = await DevGroup.open(service, {
    insecure: false,
    log: log.logger,
    limits: { deadlineMs: 60_000 },
  })

  for (const [name, permissions] of Object.entries(identities)) {
    await nodes.createToken(name, { ...permissions, token: name })
  }

  const send = async (token: string, { method, path, headers, body }: Call): Promise<[number, string]> => {
    const request = { method, headers: { ...headers, authorization: token }, body: body ?? null }
    const response = await fetch(nodes.url(1) + path, request)
    return [response.status, await response.text()]
  }

  const socket = await RawSocket.open(nodes.url(1))

  return {
    url: nodes.url(1),
    send,
    call: (token: string, { path, body, headers }: Call) =>
      socket.call(path, { token, body, options: toOptions(headers) }),
    rejections,

    /** Returns the audit of the last call if it was an action. Otherwise, adds it to `rejections`. */
    takeAction(): object[] {
      const lines = log.lines.splice(0).flatMap(({ audit }) => (audit?.from === undefined ? [] : [audit]))
      if (lines[0]?.status === undefined) return lines
      rejections.push(...lines)
      return []
    },

    async countRequests(): Promise<string[]> {
      const metrics = await nodes.node(1).service.metrics.metrics()
      return [
        ...(metrics.match(/^quorate_request_duration_seconds_count.*route="\/(commands|queries).*/gm) ?? []),
      ]
    },

    [Symbol.asyncDispose]: () => nodes.close(),
  }
}

const json = { 'content-type': 'application/json' }

/** Yields a valid call, and calls with one odd field or header. */
function* generateCalls({ method, template: path, schema }: Route): Iterable<Call> {
  const call = (parts: unknown, headers: object = {}): Call => {
    const body = JSON.stringify((parts as Parts).body)
    return { method, path, headers: { ...(body && json), ...headers }, body }
  }

  const valid = sampleOf(schema, '', 'app/thing')
  const keyed = { 'idempotency-key': path }
  // A first call, its repetition, an invalid key, and a deadline that has passed.
  for (const headers of [keyed, keyed, { 'idempotency-key': 'a b' }, { 'quorate-deadline': '1' }]) {
    yield call(valid, headers)
  }
  yield call(valid, { 'idempotency-key': 'late', 'quorate-deadline': '1' })
  yield call(sampleOf(schema, '', 'other/thing'), keyed)
  yield call({ body: { $date: 7 } }, { 'content-type': 'application/vnd.quorate+json' })
  yield call({ body: { unknown: 1 } })

  for (const { place, fill } of fieldsOf(schema)) {
    if (place[0] === 'body' && place.length <= 2) yield call(fill([], 'app/thing'))
  }
}

/** Fields that differ between any two groups, because they contain the group's random id or hash a time. */
const groupSpecificFields = ['historyId', 'cursor', 'tag']

/** Drops clock readings and group-specific strings. A message about a header has the option's name. */
const normalize = ([status, body]: [number, string]): unknown => [
  status,
  JSON.parse(
    body.replaceAll(/\b\d{13}(\.\d+)?/g, '0').replace('options/key', 'idempotency-key'),
    (key, part) => (groupSpecificFields.includes(key) && typeof part === 'string' ? '' : part),
  ),
]

test('a call has the same response, audit and metrics on a WebSocket as over HTTP', async () => {
  await using plain = await openGroup()
  await using upgraded = await openGroup()
  const statuses = new Set<unknown>()
  let actions = 0

  // Discard the audit lines of the setup.
  for (const group of [plain, upgraded]) group.takeAction()

  for (const route of await readRoutes(plain.url)) {
    const { method, template: path } = route
    if (method !== 'POST' || !/^\/(commands|queries)\/(locks|store|jobs|admin\/time$)/.test(path)) continue

    for (const token of Object.keys(identities)) {
      for (const call of generateCalls(route)) {
        const [overHttp, onSocket] = await Promise.all([plain.send(token, call), upgraded.call(token, call)])
        const audit = plain.takeAction()

        equal(
          [token, call, normalize(onSocket), upgraded.takeAction()],
          [token, call, normalize(overHttp), audit],
        )

        statuses.add(overHttp[0])
        actions += audit.length
      }
    }
  }

  equal(await upgraded.countRequests(), await plain.countRequests())
  // Later rejections are omitted until a minute ends, which is not at the same call in both groups.
  equal(upgraded.rejections.slice(0, 10), plain.rejections.slice(0, 10))
  // The comparison proves little unless the calls had many different outcomes.
  ok(actions > 0 && plain.rejections.length > 0 && (await plain.countRequests()).length > 100)
  for (const status of [200, 400, 403, 404, 410, 422]) ok(statuses.has(status), `${status}`)
})

test.run()
