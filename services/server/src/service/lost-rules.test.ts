// Tests that no wrapper, version or combination opens an operation by dropping its role or its schemas.

import { connect } from '@quorate/client'
import { defineMachine, withoutFields } from '@quorate/core'
import { test } from 'uvu'
import { equal, is, not, throws } from 'uvu/assert'
import { z } from 'zod'
import { patientLimits } from '../counter.test-support.ts'
import { combineServices, DevGroup, defineService, query } from '../index.ts'

const machine = defineMachine({
  name: 'safe',
  version: 1,
  initial: () => ({ account: { cents: 5, pin: 1234 }, note: '' }),
  inputs: { open: z.void() },
  reducers: { open: ({ account }) => ({ ...account }) },
})
const nextMachine = defineMachine({ ...machine.definition, version: 2, previous: machine })

interface State {
  readonly account: { readonly cents: number; readonly pin: number }
}

const result = z.object({ cents: z.int() })
const readPin = ({ account }: State) => account.pin
const readAccount = ({ account }: State) => account

const reads = {
  pin: query(z.void(), readPin, { role: 'operator' }),
  balance: query(z.void(), readAccount, { result }),
  times: query(z.int().max(3), ({ account }: State, factor) => factor * account.cents),
}

const v1 = defineService({
  machine,
  commands: { open: { role: 'client', result } },
  queries: reads,
  watches: reads,
})

const options = { log: null, limits: patientLimits, insecure: false }

const awaitOutcome = (call: Promise<unknown>): Promise<unknown> => call.catch(({ code }) => code)

async function readFirst(values: AsyncIterable<unknown>): Promise<unknown> {
  for await (const value of values) return value
  throw new Error('The watch ended without a value')
}

/** A typical decorator, which keeps the type of a function but not its properties. */
function wrap<Wrapped extends (...args: never[]) => unknown>(wrapped: Wrapped): Wrapped {
  return ((...args) => wrapped(...args)) as Wrapped
}

test('withoutFields keeps the role, the input schema and the result schema', async () => {
  const reused = withoutFields(['note'], reads)
  const service = defineService({ machine, queries: reused, watches: reused })
  await using group = await DevGroup.open(service, options)
  await group.createToken('ann', { role: 'client', token: 'ann' })
  await using client = connect<typeof service>(group.url(1), { token: 'ann' })

  is(await awaitOutcome(client.query.pin()), 'forbidden')
  is(await awaitOutcome(readFirst(client.watch.pin())), 'forbidden')
  equal(await client.query.balance(), { cents: 5 })
  is(await client.query.times(3), 15)
  is(await awaitOutcome(client.query.times(4)), 'bad-request')
})

test('an operation fails if a wrapper has dropped its role or its result schema', async () => {
  const wrapped = {
    pin: wrap(reads.pin),
    balance: wrap(reads.balance),
    restated: query(z.void(), wrap(reads.balance), { result }),
  }
  const service = defineService({ machine, queries: wrapped, watches: wrapped })
  await using group = await DevGroup.open(service, options)
  await group.createToken('ann', { role: 'client', token: 'ann' })
  await using client = connect<typeof service>(group.url(1), { token: 'ann' })

  for (const name of ['pin', 'balance'] as const) {
    is(await awaitOutcome(client.query[name]()), 'query-failed')
    is(await awaitOutcome(readFirst(client.watch[name]())), 'query-failed')
  }
  equal(await client.query.restated(), { cents: 5 })

  // Outside of an operation, as in a unit test, it is an ordinary function.
  is(reads.pin(machine.definition.initial(), undefined, { name: 'ann', role: 'client' }), 1234)
})

test('a query around another query must state its role and its result schema again', () => {
  throws(() => query(z.void(), reads.pin), /role/)
  throws(() => query(z.void(), reads.balance, { role: 'reader' }), /result/)

  not.throws(() => query(z.void(), reads.pin, { role: 'reader' }))
})

test('a later version must state the role and the result schema of an operation again', () => {
  const upgrade = (changes: object) => () =>
    defineService({ ...v1.definition, machine: nextMachine, previous: v1, ...changes })

  throws(upgrade({ queries: { pin: readPin } }), /queries\.pin .*role/)
  throws(upgrade({ watches: { pin: query(z.void(), readPin) } }), /watches\.pin .*role/)
  throws(upgrade({ queries: { balance: readAccount } }), /queries\.balance .*result/)
  throws(upgrade({ commands: { open: 'client' } }), /commands\.open .*result/)

  not.throws(upgrade({}))
  not.throws(upgrade({ queries: { pin: query(z.void(), readPin, { role: 'reader' }) } }))
})

test('a later combination must state them again, even if its part names no previous service', () => {
  const previous = combineServices({ name: 'all', version: 1, parts: { safe: v1 } })
  const upgrade = (queries: object) => () => {
    const safe = defineService({ machine: nextMachine, ...{ queries: queries as never } })
    return combineServices({ name: 'all', version: 2, previous: previous as never, parts: { safe } })
  }

  throws(upgrade({ pin: readPin }), /'safe'.*queries\.pin .*role/)
  not.throws(upgrade(reads))
})

test.run()
