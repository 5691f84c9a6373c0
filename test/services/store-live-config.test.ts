// `liveConfig` on a prefix of the store.

import { StoreClient } from '@quorate/client'
import { type ConfigProblem, liveConfig } from '@quorate/cmap-config'
import { DevGroup } from '@quorate/server'
import { storeService } from '@quorate/store'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { z } from 'zod'
import { hangLimitMs, waitUntil } from '../support/wait-until.ts'

const schema = z.object({
  limits: z.object({ size: z.number(), count: z.number().default(1) }),
  'tls.crt': z.string(),
})

test('liveConfig follows transactions, keeps the last valid value, and reports revoked access', async () => {
  const options = { insecure: false, log: null, limits: { deadlineMs: hangLimitMs } }
  const group = await DevGroup.open(storeService, options)
  await using _ = { [Symbol.asyncDispose]: () => group.close() }

  const connection = { urls: [group.url(1)], responseTimeoutMs: hangLimitMs, deadlineMs: hangLimitMs }
  const token = await group.createToken('root', { role: 'operator' })
  await using writer = new StoreClient({ ...connection, token })
  const put = (values: Record<string, string>): Promise<number> =>
    writer.putAll(Object.entries(values).map(([key, value]) => ({ key, value })))
  await put({ 'app/limits/size': '10', 'app/tls.crt': 'pem', apple: 'x' })

  const reader = await group.createToken('app', { role: 'reader' })
  await using map = new StoreClient({ ...connection, token: reader })
  const problems: ConfigProblem[] = []
  const invalid = (found: readonly ConfigProblem[]): number => problems.push(...found)
  await using config = await liveConfig({ map, prefix: 'app', schema, invalid })
  equal(config.value, { limits: { size: 10, count: 1 }, 'tls.crt': 'pem' })

  const change = config.next()
  await put({ 'app/limits/size': '20', 'app/limits/count': '2' })
  const differences = (await change).differences.map(({ key, value }) => `${key} ${value}`)
  equal(differences, ['app/limits/size 20', 'app/limits/count 2'])

  await put({ 'app/limits/size': 'large' })
  await waitUntil(() => problems.length === 1)

  const headers = { authorization: `Bearer ${token}` }
  await group
    .node(1)
    .app.inject({ method: 'POST', url: '/commands/admin/revoke', headers, payload: { identity: 'app' } })
  await waitUntil(() => problems.length === 2)
  // One problem is the invalid value, and the other is the lost access to the prefix.
  equal([problems.map(({ key }) => key), config.value.limits.size], [['app/limits/size', 'app'], 20])
})

test('liveConfig reports a JSON document under the name of its prefix, if its token may read that key', async () => {
  await using group = await DevGroup.open(storeService, {
    insecure: false,
    log: null,
    limits: { deadlineMs: hangLimitMs },
  })
  const connection = { urls: [group.url(1)], responseTimeoutMs: hangLimitMs, deadlineMs: hangLimitMs }
  await using map = new StoreClient({
    ...connection,
    token: await group.createToken('root', { role: 'operator' }),
  })
  const token = await group.createToken('app', { role: 'reader', prefixes: { keys: ['app/'] } })
  await using restricted = new StoreClient({ ...connection, token })
  const options = { prefix: 'app/', schema: z.object({ size: z.number().default(1) }), invalid() {} }
  await map.putAll([
    { key: 'apple', value: '{}' },
    { key: 'app/size', value: '2' },
  ])

  await using config = await liveConfig({ map, ...options })
  equal(config.problems, [])
  await map.put('app', '{ "size": 5 }')
  await waitUntil(() => config.problems[0]?.key === 'app')

  await using later = await liveConfig({ map, ...options })
  await using blind = await liveConfig({ map: restricted, ...options })
  equal([later.problems, blind.problems, blind.value], [config.problems, [], { size: 2 }])

  await map.delete('app')
  await waitUntil(() => config.problems.length === 0)
})

test('with `exact`, a list has only the key that equals the prefix', async () => {
  await using group = await DevGroup.open(storeService, { log: null, limits: { deadlineMs: hangLimitMs } })
  await using store = new StoreClient({ urls: [group.url(1)], responseTimeoutMs: hangLimitMs })
  await store.putAll(['app', 'app/size', 'apple'].map((key) => ({ key, value: '' })))

  const payload = { prefix: 'app', exact: true }
  const response = await group.node(1).app.inject({ method: 'POST', url: '/queries/store/list', payload })

  equal(
    response.json().result.items.map(({ key }: { key: string }) => key),
    ['app'],
  )
})

test.run()
