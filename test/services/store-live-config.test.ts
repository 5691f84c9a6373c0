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

test.run()
