// Tests that simulated clients can act as callers, and that a simulation fails if a command is always denied.

import { Rejection } from '@quorate/core'
import { defineMachine } from '@quorate/core/internal/simulation'
import { test } from 'uvu'
import { equal, is, ok, throws } from 'uvu/assert'
import { MachineStage } from '../../machine/machine-stage.ts'
import { simulate } from './simulate.ts'

const ann = { name: 'user:ann', role: 'client' } as const
const small = { nodes: 3, learners: 0, steps: 300 }

const guarded = defineMachine({
  name: 'guarded',
  version: 1,
  initial: () => ({ count: 0 }),
  reducers: {
    add(state, by: number, { caller }) {
      if (caller?.name !== ann.name) throw new Rejection('denied', 'Only Ann may add')
      state.count += by
      return caller.name
    },
  },
})

const upgraded = defineMachine({
  name: 'guarded',
  version: 2,
  previous: guarded,
  initial: () => ({ total: 0 }),
  migrate: ({ count }) => ({ total: count }),
  reducers: {
    add(state, by: number, { caller }) {
      if (caller?.role !== 'admin') throw new Rejection('denied', 'Only admins may add')
      state.total += by
    },
  },
})

test('reducers, continuations and the model get the caller', () => {
  const results = new Set<string>()
  const callers = new Set<unknown>()

  const { commands } = simulate(guarded, {
    ...small,
    seeds: 3,
    client({ as, waiting }) {
      if (waiting > 3) return
      as(ann)
        .submit('add', 1)
        .andThen((_, { submit }) => submit('add', 2).andThen((name) => results.add(name)))
    },
    model: {
      initial: null,
      step(state, input) {
        if ('command' in input) callers.add(input.caller)
        return { ok: true, state }
      },
    },
  })

  equal([[...results], [...callers]], [[ann.name], [ann]])

  const { submitted = 0, succeeded = 0 } = commands['add'] ?? {}
  ok(succeeded > 0 && succeeded <= submitted)
})

test('a command that never succeeds fails the simulation, unless it is expected', () => {
  const play = (neverSucceeds: readonly string[]) =>
    simulate(guarded, { ...small, neverSucceeds, client: ({ submit }) => submit('add', 1) })

  throws(() => play([]), /never succeeded: 'add'/)
  is(play(['add']).commands['add']?.succeeded, 0)
  throws(() => play('add' as never), /neverSucceeds must be an array/)
})

test('the successes of the previous version do not hide that a command now always fails', () => {
  const play = () =>
    simulate(upgraded, {
      ...small,
      upgrade: true,
      previous: { client: ({ as }) => as(ann).submit('add', 1) },
      client: ({ as }) => as(ann).submit('add', 1),
    })

  throws(play, /never succeeded: 'add' \(\d+ calls\)\./)
})

test('the previous version of a stage takes a caller', () => {
  const stage = new MachineStage(upgraded, { version: 1 })
  throws(() => stage.previous.submit.add(1), /Only Ann/)
  is(stage.previous.as(ann).add(1), ann.name)
})

test.run()
