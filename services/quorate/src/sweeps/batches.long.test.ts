// Sends each call of the OpenAPI document to two equal groups: alone to one, and in a batch to the other. The responses,
// the audits and the metrics must be equal.

import type { CallResponse } from '@quorate/client/base'
import { DevGroup } from '@quorate/server'
import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { fieldsOf, type Parts, type Route, readRoutes, sampleOf } from '../../../../test/support/openapi.ts'
import { RecordingLog } from '../../../../test/support/recording-log.ts'
import { service } from '../serve.ts'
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
  for (const [name, permissions] of Object.entries(identities))
    await nodes.createToken(name, { ...permissions, token: name })
  const send = async (token: string, { method, path, headers, body }: Call): Promise<[number, string]> => {
    const request = { method, headers: { ...headers, authorization: token }, body: body ?? null }
    const response = await fetch(nodes.url(1) + path, request)
    return [response.status, await response.text()]
  }
  return {
    url: nodes.url(1),
    send,
    async sendInBatch(token: string, call: Call): Promise<CallResponse> {
      const body = JSON.stringify({ calls: [call] })
      const [status, text] = await send(token, { method: 'POST', path: '/batch', headers: json, body })
      return status === 200 ? JSON.parse(text).responses[0] : 'not-run'
    },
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
function* callsOf({ method, template: path, schema }: Route): Iterable<Call> {
  const call = (parts: unknown, headers: object = {}): Call => {
    const body = JSON.stringify((parts as Parts).body)
    return { method, path, headers: { ...(body && json), ...headers }, body }
  }
  const valid = sampleOf(schema, '', 'app/thing')
  const keyed = { 'idempotency-key': path }
  for (const headers of [keyed, keyed, { 'idempotency-key': 'a b' }, { 'quorate-deadline': '1' }])
    yield call(valid, headers)
  yield call(valid, { 'idempotency-key': 'late', 'quorate-deadline': '1' })
  yield call(sampleOf(schema, '', 'other/thing'), keyed)
  yield call({ body: { $date: 7 } }, { 'content-type': 'application/vnd.quorate+json' })
  yield call({ body: { unknown: 1 } })
  for (const { place, fill } of fieldsOf(schema))
    if (place[0] === 'body' && place.length <= 2) yield call(fill([], 'app/thing'))
}

/** Drops the clock readings, and the tags that hash them. */
const normalize = (response: CallResponse): unknown =>
  typeof response === 'string'
    ? response
    : [
        response[0],
        JSON.parse(response[1].replaceAll(/\b\d{13}(\.\d+)?/g, '0'), (key, part) =>
          key === 'tag' ? '' : part,
        ),
      ]

test('a call has the same response, audit and metrics in a batch as alone', async () => {
  await using single = await openGroup()
  await using batched = await openGroup()
  const statuses = new Set<unknown>()
  let actions = 0
  for (const group of [single, batched]) group.takeAction()
  for (const route of await readRoutes(single.url)) {
    const { method, template: path } = route
    if (method !== 'POST' || !/^\/(commands|queries)\/(locks|store|jobs|admin\/time$)/.test(path)) {
      is(await batched.sendInBatch('root', { method, path, headers: {}, body: undefined }), 'not-run', path)
      continue
    }
    for (const token of Object.keys(identities))
      for (const call of callsOf(route)) {
        const [alone, inBatch] = await Promise.all([
          single.send(token, call),
          batched.sendInBatch(token, call),
        ])
        const audit = single.takeAction()
        equal([token, call, normalize(inBatch), batched.takeAction()], [token, call, normalize(alone), audit])
        statuses.add(alone[0])
        actions += audit.length
      }
  }
  equal(await batched.countRequests(), await single.countRequests())
  // Later rejections are omitted until a minute ends, which is not at the same call in both groups.
  equal(batched.rejections.slice(0, 10), single.rejections.slice(0, 10))
  ok(actions > 0 && single.rejections.length > 0 && (await single.countRequests()).length > 100)
  for (const status of [200, 400, 403, 404, 410, 422]) ok(statuses.has(status), `${status}`)
})

test.run()
