// Services that share a node each keep their own users.

import { combine, defineMachine } from '@quorate/core'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { z } from 'zod'
import { patientLimits } from '../counter.test-support.ts'
import { DevGroup } from '../node/dev-group.ts'
import { defineService } from '../service/define-service.ts'

const part = defineMachine({
  name: 'part',
  version: 1,
  initial: () => ({}),
  inputs: { change: z.void() },
  reducers: { change() {} },
})

const exposed = {
  commands: { change: 'client' },
  queries: { read: () => 1 },
  watches: { read: () => 1 },
  events: 'reader',
} as const

const vault = defineService({ machine: part, namespace: 'vault', ...exposed })

const desk = defineService({
  machine: part,
  namespace: 'desk',
  ...exposed,
  authenticate: (token) => (token === 'desk' ? { name: 'clerk' } : null),
})

const shop = defineService({
  machine: combine({ name: 'shop', version: 1, parts: { vault: part, desk: part } }),
  namespace: 'shop',
  queries: exposed.queries,
  authenticate: (token) => (token === 'shop' ? { name: 'customer' } : null),
  async setup(app, node) {
    await app.register(vault.routes, node.part('vault'))
    await app.register(desk.routes, node.part('desk'))
  },
})

for (const token of ['shop', 'desk'])
  test(`a user of ${token} reaches only the routes of this service, alone or in a batch`, async () => {
    await using group = await DevGroup.open(shop, { log: null, limits: patientLimits, insecure: false })
    const { app } = group.node(1)
    const headers = { authorization: `Bearer ${token}` }
    const paths = Object.keys(app.swagger().paths ?? {}).filter((path) => /\/(shop|desk|vault)\b/.test(path))
    is(paths.length, 9)
    for (const path of [...paths, '/time']) {
      const method = path === '/time' ? 'GET' : 'POST'
      const alone = await fetch(group.url(1) + path, { method, headers })
      await alone.body?.cancel()
      const batch = await app.inject({
        method: 'POST',
        url: '/batch',
        headers,
        payload: { calls: [{ method, path }] },
      })
      const isOwn = path === '/time' || path.includes(token)
      const isBatched = isOwn && !/^\/(watches|events)/.test(path)
      equal(
        [path, alone.status, [batch.json().responses?.[0]].flat()[0]],
        [path, isOwn ? 200 : 401, isBatched ? 200 : 'not-run'],
      )
    }
  })

test.run()
