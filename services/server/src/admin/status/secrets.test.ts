// The status and the timeline must not reveal anything that other routes hide from an identity.

import { MemoryMap } from '@quorate/cmap-config'
import { defineMachine } from '@quorate/core'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { match, not } from 'uvu/assert'
import { DevGroup } from '../../node/dev-group.ts'
import { defineService } from '../../service/define-service.ts'

const machine = defineMachine({ name: 'empty', version: 1, initial: () => ({}), reducers: {} })

test('only identities without prefixes see node settings and problems, and only operators see errors', async () => {
  const createMap = () => new MemoryMap({ 'q.http.deadlineMs': 654_321, 'q.http.pollsPerClientMax': 'wrong' })
  await using group = await DevGroup.open(defineService({ machine, prefixKinds: ['keys'] }), {
    log: null,
    optionsOf: () => ({ map: createMap() }),
    prefix: 'q.',
  })

  const operator = await group.createToken('ann', { role: 'operator' })
  const reader = await group.createToken('bob', { role: 'reader' })
  const restricted = await group.createToken('eve', { role: 'reader', prefixes: { keys: ['a/'] } })

  const { app, service } = group.node(1)
  const get = async (url: string, token: string): Promise<string> =>
    (await app.inject({ url, headers: { authorization: `Bearer ${token}` } })).payload

  const problemAndSetting = /q\.http\.pollsPerClientMax.*"654321"/
  await waitUntil(async () => problemAndSetting.test(await get('/queries/admin/status', reader)))
  not.match(await get('/queries/admin/status', reader), /'wrong'/, 'a problem does not repeat the value')
  match(await get('/queries/admin/status', restricted), /"nodes"/)
  not.match(await get('/queries/admin/status', restricted), /pollsPerClientMax|"654321"/)

  service.record({ kind: 'effect', level: 'warn', message: 'No answer from https://secret' })
  match(await get('/queries/admin/timeline', operator), /secret/)
  match(await get('/queries/admin/timeline', reader), /"quorum"/)
  not.match(await get('/queries/admin/timeline', reader), /secret/)
})

test.run()
