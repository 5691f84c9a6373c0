// Floods every route of the OpenAPI document with padded requests, also on a WebSocket, and checks the log.
// The store has the same sweep for etcd's API.

import { DevGroup } from '@quorate/server'
import { formatTarget, type Parts, type Route, readRoutes, sampleOf } from '@quorate/test-support/openapi'
import { RawSocket } from '@quorate/test-support/raw-socket'
import { RecordingLog } from '@quorate/test-support/recording-log'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { service } from '../../services/quorate/src/serve.ts'
import { prefixesOf } from './neighbours.test-support.ts'

function buildPaddedRequest({ method, template, schema }: Route, padding: number) {
  const parts = sampleOf(schema, '', 'app/thing') as Parts
  return {
    method,
    path: formatTarget(template, parts) + '&'.repeat(padding),
    body: JSON.stringify(parts.body),
  }
}

test("no unprivileged client can flood the log, or keep an operator's changes out of it", async () => {
  const log = new RecordingLog()
  await using nodes = await DevGroup.open(service, {
    insecure: false,
    log: log.logger,
    limits: { deadlineMs: 60_000 },
  })

  const routes = await readRoutes(nodes.url(1))
  for (const role of ['reader', 'client', 'fencer', 'operator'] as const) {
    await nodes.createToken(role, { role, token: role })
  }
  await nodes.createToken('tenant', { role: 'operator', prefixes: prefixesOf('app/'), token: 'tenant' })

  const headers = { 'content-type': 'application/json' }
  const send = async (
    token: string,
    { path, ...request }: ReturnType<typeof buildPaddedRequest>,
  ): Promise<number> => {
    const authorization = token && `Bearer ${token}`
    const { body, status } = await fetch(nodes.url(1) + path, {
      ...request,
      headers: { ...headers, authorization },
    })
    await body?.cancel()
    return status
  }

  log.takeOutcomes()
  using socket = await RawSocket.open(nodes.url(1))

  for (const token of ['', 'unknown', 'reader', 'client', 'fencer', 'tenant']) {
    for (const route of [...routes, ...routes]) {
      await send(token, buildPaddedRequest(route, 7_000))
      await socket.call(route.template, { token, body: buildPaddedRequest(route, 0).body })
    }
  }

  log.assertBounded(['fencer', 'tenant'])

  // After the flood, each of an operator's changes must still be logged with its status.
  for (const route of routes.filter(({ role, isRead }) => role === 'operator' && !isRead)) {
    log.takeOutcomes()
    const status = await send('operator', buildPaddedRequest(route, 7_000))
    equal([route.template, log.takeOutcomes().at(-1)], [route.template, status])
  }
})

test.run()
