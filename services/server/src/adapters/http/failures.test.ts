// Tests how machine and replica errors are mapped to HTTP responses.

import { QuorateError, Rejection } from '@quorate/core'
import Fastify from 'fastify'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { Failures } from '../../dispatch/failures.ts'
import { handleFailures } from './failures.ts'

async function responseTo(error: Error): Promise<readonly [status: number, body: unknown]> {
  const app = Fastify()
  handleFailures(app, new Failures(app.log, () => true))
  app.get('/', () => {
    throw error
  })

  const response = await app.inject('/')
  return [response.statusCode, response.json().error]
}

test('the data of a rejection may have fields of any name', async () => {
  const data = { status: 'paid', headers: ['a'], code: 7 }
  equal(await responseTo(new Rejection('closed', 'The order is closed', data)), [
    409,
    { status: 'paid', headers: ['a'], code: 'closed', message: 'The order is closed' },
  ])
})

test("an input that does not match its command's schema is a bad request", async () => {
  const message = "The input of 'add' is not valid: by: expected number"
  const error = new QuorateError('InvalidInput', message, { outcome: 'unapplied' })

  equal(await responseTo(error), [400, { code: 'bad-request', message }])
})

test.run()
