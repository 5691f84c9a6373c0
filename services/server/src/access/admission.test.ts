import { test } from 'uvu'
import { is } from 'uvu/assert'
import { openCounters } from '../counter.test-support.ts'
import { generateToken } from './tokens.ts'

test('an insecure node without quorum does not treat an unknown token as anonymous', async () => {
  await using group = await openCounters()
  const { app, replica } = group.node(3)
  const lost = replica.once('no-quorum')

  group.network.partition([[1, 2], [3]])
  await lost

  const url = '/queries/admin/status'
  const headers = { authorization: `Bearer ${generateToken()}` }
  is((await app.inject({ url, headers })).statusCode, 503)
  is((await app.inject({ url })).statusCode, 200)

  const joined = replica.once('quorum')
  group.network.heal()
  await joined
})

test.run()
