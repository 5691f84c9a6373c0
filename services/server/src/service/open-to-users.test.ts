// Tests that `authenticate` opens no query or watch to users unless its author has decided so.

import { connect } from '@quorate/client'
import { type Caller, defineMachine, withoutFields } from '@quorate/core'
import { test } from 'uvu'
import { is, match, not, throws } from 'uvu/assert'
import { z } from 'zod'
import { patientLimits } from '../counter.test-support.ts'
import { combineServices, DevGroup, defineService, operationsOf, query } from '../index.ts'

const machine = defineMachine({ name: 'safe', version: 1, initial: () => ({ pin: 1234 }), reducers: {} })

interface State {
  readonly pin: number
}

const authenticate = (name: string) => ({ name })
const readPin = ({ pin }: State) => pin
const readName = (_state: State, _input: unknown, caller: Caller) => caller.name
const define = operationsOf<typeof machine>()

const undecided = {
  'a function': readPin,
  'a query without options': query(z.void(), readPin),
  'a query with an input': query(z.int(), ({ pin }: State, factor) => pin * factor),
  'a query with other options': query(z.void(), readPin, { result: z.int(), names: 'scoped' }),
  'rest parameters': (...args: [State]) => readPin(...args),
  'a default parameter': ({ pin }: State, factor = 1) => pin * factor,
  'a reused function': withoutFields(['other'], { readPin }).readPin,
}

const decided = {
  'a function of the caller': readName,
  'a query of the caller': query(z.string(), readName),
  'a reused function of the caller': withoutFields(['other'], { readName }).readName,
  'a query for everybody': query(z.void(), readPin, { role: 'reader' }),
  'a query for operators': query(z.void(), readPin, { role: 'operator' }),
}

for (const kind of ['queries', 'watches'] as const) {
  for (const [name, entry] of Object.entries(undecided)) {
    test(`${kind}: ${name} is rejected only in a service with users`, () => {
      const entries = { [kind]: { pin: entry } }

      throws(
        () => defineService({ machine, authenticate, ...entries }),
        new RegExp(`${kind}.pin .*every user`),
      )
      not.throws(() => defineService({ machine, ...entries }))
    })
  }

  for (const [name, entry] of Object.entries(decided)) {
    test(`${kind}: ${name} is accepted`, () => {
      not.throws(() => defineService({ machine, authenticate, ...{ [kind]: { pin: entry } } }))
    })
  }
}

test('the long form has no default role', () => {
  const schemas = { input: z.void(), result: z.int() }

  // @ts-expect-error It needs a role.
  const pinQuery = define.query({ ...schemas, run: () => 1 })
  // @ts-expect-error It needs a role.
  const pinWatch = define.watch({ ...schemas, open: () => () => [] })

  throws(() => defineService({ machine, authenticate, queries: { pinQuery } }), /must be a role/)
  throws(() => defineService({ machine, authenticate, watches: { pinWatch } }), /must be a role/)
})

test('the error names both fixes', () => {
  throws(
    () => defineService({ machine, authenticate, queries: { pin: readPin } }),
    ({ message }: Error) => {
      match(message, '(state, input, caller)')
      match(message, "{ role: 'operator' }")
      return true
    },
  )
})

test('a later version cannot open the queries that it inherits by adding users', () => {
  const v1 = defineService({ machine, queries: { pin: readPin } })
  const next = defineMachine({ ...machine.definition, version: 2, previous: machine })

  throws(() => defineService({ ...v1.definition, machine: next, previous: v1, authenticate }), /queries.pin/)
})

test("a combination does not open a part to another part's users", async () => {
  const safe = defineService({ machine, queries: { pin: readPin } })
  const desk = defineService({ machine, authenticate, queries: { me: readName } })
  const service = combineServices({ name: 'all', version: 1, parts: { safe, desk } })
  await using group = await DevGroup.open(service, { log: null, limits: patientLimits, insecure: false })
  await using client = connect<typeof service>(group.url(1), { token: 'ann' })

  const outcome = await client
    .part('safe')
    .query.pin()
    .catch(({ code }) => code)

  is(outcome, 'unauthorized')
  is(await client.part('desk').query.me(), 'user:ann')
})

test.run()
