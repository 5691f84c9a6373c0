// Error messages may differ between builds and Node.js versions, so no decision may depend on them (R13.8).

import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { Rejection } from '../../errors.ts'
import { defineMachine } from '../define/define-machine.ts'
import { commands, incarnation, process, type Submitted, tick, view } from '../machine.test-support.ts'
import { ReplicatedState } from '../state/replicated-state.ts'
import { testRule } from '../test-rule.test-support.ts'
import { phases } from './machine-failure.ts'

/** Returns a machine in which each kind of function throws `error`. */
function defineThrowingMachine(error: Error) {
  const fail = (): never => {
    throw error
  }

  const previous = defineMachine({
    name: 'throwing',
    version: 1,
    initial: () => ({}),
    limits: { idempotencyBytesMax: 4000 },
    timers: { fail },
    effects: { fail: { done: fail } },
    onMembership: fail,
    reducers: {
      fail,
      prepare(_state, _input: undefined, ctx) {
        ctx.schedule('timer', { afterMs: 0 }, 'fail')
        ctx.start('effect', 'fail')
        ctx.stop('effect')
      },
    },
  })

  return defineMachine({ ...previous.definition, version: 2, previous, migrate: (): object => fail() })
}

/** The command `fail` with an idempotency key. `KeyedInput` in idempotency.ts names the fields. */
const keyed = (key: number): Submitted => ['$once', ['ann', `${key}`, null, 0, 'fail', undefined]]
const opening = view({ participants: [process(1)] })

/** Returns, for each entry, the digest, the digest after a snapshot round trip, and the outcome codes. */
function play(State: typeof ReplicatedState, error: Error): unknown[] {
  const replicated = new ReplicatedState(defineThrowingMachine(error))
  const filling = Array.from({ length: 12 }, (_, key) => commands([keyed(key)], { first: 3 + key }))
  const failedPhases = new Set<unknown>(['commands'])

  const steps = [opening, commands([['prepare'], ['fail']]), ...filling, tick(1e9)].flatMap((body) => {
    const { outcomes, failures } = replicated.apply(replicated.index + 1, body, incarnation(1))
    for (const failure of [...failures, replicated.tryMigration().failure]) failedPhases.add(failure?.phase)
    const codes = outcomes.map((outcome) =>
      outcome.type === 'rejected' ? outcome.rejection.code : outcome.type,
    )

    const restored = new State(defineThrowingMachine(error))
    restored.restore(replicated.snapshot())
    return [replicated.digest(), restored.digest(), ...codes]
  })

  // Check that the run covered every phase, and that its keys reached idempotencyBytesMax.
  assert.equal(failedPhases, new Set(phases))
  assert.ok(steps.includes('$full'))

  return steps
}

testRule(test, 'digests and limits do not depend on error messages', 'digest-with-messages', (State) => {
  for (const createError of [
    (message: string) => new Error(message),
    (message: string) => new Rejection('no', message),
  ]) {
    for (const message of ['', 'Sold out', `x${'😀'.repeat(5000)}`]) {
      assert.equal(play(State, createError(message)), play(State, createError('Sold uot')))
    }
  }
})

test('after a snapshot, a session keeps the whole error message, and an idempotency key keeps a prefix', () => {
  const message = 'Sold out. '.repeat(100)
  const donor = new ReplicatedState(defineThrowingMachine(new Rejection('no', message)))
  donor.apply(1, opening, incarnation(1))
  donor.apply(2, commands([keyed(1)]), incarnation(1))

  const joiner = new ReplicatedState(defineThrowingMachine(new Rejection('no')))
  joiner.restore(donor.snapshot())
  joiner.apply(3, commands([keyed(1)], { first: 2 }), incarnation(1))
  // The first outcome comes from the session. The duplicate's comes from the key, which keeps 400 characters.
  assert.equal(
    joiner
      .storedOutcomes(incarnation(1))
      .map((outcome) => outcome.type === 'rejected' && outcome.rejection.message),
    [message, message.slice(0, 400)],
  )

  joiner.apply(4, commands([['fail']], { first: 3, lowest: 3, timeMs: 1e9 }), incarnation(1))
  assert.not.ok(Buffer.from(joiner.snapshot()).includes('Sold out'), 'the message expires with its key')
})

test.run()
