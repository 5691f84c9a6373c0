// Rejection codes. Each `@ts-expect-error` marks code that the compiler must reject.

import { test } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { QuorateError, Rejection } from '../../errors.ts'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { openReplica } from '../../replica/open/open-replica.ts'
import { errorOf, same } from '../machine.test-support.ts'
import { combine } from './combine.ts'
import { declareData } from './declare-events.ts'
import { defineMachine } from './define-machine.ts'
import { isRejection, type RejectionCodeOf, type ReservedRejectionCode } from './rejections.ts'

const empty = { version: 1, initial: () => ({}), reducers: {} }

const pool = defineMachine({
  name: 'pool',
  version: 1,
  initial: () => ({ free: ['a'] }),
  limits: { timersMax: 1 },
  timers: { wake() {} },
  reducers: {
    take(state, _, { rejection }) {
      const address = state.free.pop()
      if (address === undefined) throw rejection('pool-full', 'No address is free', { size: 1 })
      return address.toUpperCase()
    },
    misspell(state, _, ctx) {
      state.free = []
      // @ts-expect-error the machine does not declare this code
      throw ctx.rejection('pool-ful')
    },
    wakeTwice(_state, _, ctx) {
      for (const key of ['a', 'b']) ctx.schedule(key, { afterMs: 60_000 }, 'wake')
    },
  },
  rejections: ['pool-full', 'not-found'],
})
const door = defineMachine({ ...empty, name: 'door', rejections: ['locked', 'not-found'] })
const lax = defineMachine({ ...empty, name: 'lax' })

const open = () =>
  openReplica({
    machine: pool,
    group: 'pool',
    transport: new MemoryNetwork({ nodes: [1] }).node(1),
    voters: [1],
  })
const caught = (error: unknown): unknown => error

test('isRejection recognizes both declared and reserved codes', async () => {
  await using replica = await open()
  await replica.submit.take()

  const error = await replica.submit.take().catch(caught)
  is(isRejection(error, pool, 'not-found'), false)
  is(isRejection(error, door), false)
  ok(isRejection(error, pool))

  same<typeof error.code, 'pool-full' | 'not-found' | ReservedRejectionCode>(true)
  ok(isRejection(error, pool, 'pool-full'))
  equal([error.message, error.data], ['No address is free', { size: 1 }])

  ok(isRejection(await replica.submit.wakeTwice().catch(caught), pool, 'too-many-timers'))
  is(isRejection({ code: 'pool-full' }, pool, 'pool-full'), false)
})

test('a command fails, and changes nothing, if its reducer rejects it with an undeclared code', async () => {
  await using replica = await open()

  const error = await replica.submit.misspell().catch(caught)

  ok(error instanceof QuorateError)
  is(error.code, 'CommandFailed')
  match(error.message, "'pool-ful'")
  equal(replica.state.free, ['a'])
})

test('isRejection throws if it is passed an undeclared code', () => {
  // @ts-expect-error the machine does not declare this code
  is(errorOf(() => isRejection(new Error(), pool, 'pool-ful')).code, 'BadOption')
})

test('a machine without rejections allows any code', () => {
  same<RejectionCodeOf<typeof lax>, string>(true)

  is(lax.rejections, null)
  ok(isRejection(new Rejection('any'), lax))
  ok(isRejection(new Rejection('any'), lax, 'any'))
})

test('a combined machine has the codes of all its parts', () => {
  const both = combine({ name: 'both', version: 1, parts: { pool, door } })

  same<RejectionCodeOf<typeof both>, 'pool-full' | 'not-found' | 'locked' | ReservedRejectionCode>(true)
  equal(both.rejections?.toSorted(), [
    'locked',
    'memory-full',
    'not-found',
    'pool-full',
    'too-many-effects',
    'too-many-timers',
  ])

  const mixed = combine({ name: 'mixed', version: 1, parts: { pool, lax } })
  same<RejectionCodeOf<typeof mixed>, string>(true)
  is(mixed.rejections, null)
})

test('rejections must be a list of codes', () => {
  for (const rejections of ['full', [''], [404], null] as never[]) {
    is(errorOf(() => defineMachine({ ...empty, name: 'bad', rejections })).code, 'BadOption')
  }
})

test('rejectionData must declare a type for codes that rejections lists', () => {
  const data = declareData<number>()
  const define = (rejectionData: never) =>
    defineMachine({ ...empty, name: 'bad', rejections: ['full'], rejectionData })

  for (const rejectionData of [{ ful: data }, { 'memory-full': data }, { full: 5 }, data, null] as never[]) {
    is(errorOf(() => define(rejectionData)).code, 'BadOption')
  }
})

test.run()
