import { original } from 'immer'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { Rejection } from '../../errors.ts'
import { defineMachine } from '../define/define-machine.ts'
import type { StateOf } from '../define/machine.ts'
import type { Context } from '../define/reducer-context.ts'
import { commands, incarnation, process as member, type Submitted, view } from '../machine.test-support.ts'
import { explain } from '../run/machine-failure.ts'
import { type Applied, ReplicatedState } from '../state/replicated-state.ts'

const createInitialState = () => ({
  bytes: new Uint8Array([1, 2, 3]),
  date: new Date(7),
  map: new Map([['a', { at: new Date(7) }]]),
  list: [new Uint8Array(2)],
  plain: { value: 1 },
})
type State = ReturnType<typeof createInitialState>

const writes: { readonly [name: string]: (state: State, context: Context) => void } = {
  index({ bytes }) {
    bytes[0] = 9
  },
  fill: ({ bytes }) => bytes.subarray(1).fill(9),
  view: ({ bytes }) => new DataView(bytes.buffer, bytes.byteOffset).setUint8(0, 9),
  date: ({ date }) => date.setTime(9),
  inMap: ({ map }) => map.get('a')?.at.setTime(9),
  inList: ({ list }) => list[0]?.set([9]),
  taken(state) {
    const { bytes } = state
    state.bytes = new Uint8Array()
    bytes[0] = 9
  },
}

const machine = defineMachine({
  name: 'scribe',
  version: 1,
  initial: createInitialState,
  reducers: {
    write(state, name: string, context) {
      writes[name]?.(state as State, context)
    },
    writeAndReject(state) {
      state.bytes[0] = 9
      throw new Rejection('no')
    },
    put(state, bytes: Uint8Array<ArrayBuffer>) {
      state.bytes = bytes
      state.bytes[0] = 5
      state.bytes.fill(6, 1)
      state.date = new Date(8)
      state.date.setTime(9)
      return state.bytes
    },
    read: (state) => state.bytes.length + state.date.getTime() + state.list.length,
    changeFrozen(state) {
      ;(original(state) as State).plain.value = 2
    },
    changeFrozenMap(state) {
      ;(original(state) as State).map.clear()
    },
    origin(_state, _: undefined, { origin }) {
      ;(origin as { nodeid: number }).nodeid = 99
    },
    revision(_state, _: undefined, context) {
      ;(context as { revision: number }).revision = 99
    },
    random(_state, _: undefined, context) {
      context.random = () => 4
    },
    throwOther() {
      throw new TypeError('Cannot do that')
    },
  },
  onMembership(_state, { members }) {
    if (members.length > 1) (members as unknown[]).pop()
  },
})

function startScribe(guard = true): ReplicatedState<StateOf<typeof machine>> {
  const replicated = new ReplicatedState(machine, { guard })
  replicated.apply(1, view({ participants: [member(1)], guard }), incarnation(1))
  return replicated
}

/** Returns which command failed, and why. */
function describeFailure(...sent: readonly Submitted[]): string {
  const replicated = startScribe()

  const message = formatFailures(replicated.apply(2, commands(sent), incarnation(1)))
  assert.equal(replicated.state, createInitialState(), 'the state must not change')

  return message
}

const formatFailures = ({ failures }: Applied): string =>
  failures.map(({ name, error }) => `${name}: ${explain(error)}`).join()

test('a command that mutates bytes or dates in the state fails, and the change is undone', () => {
  for (const name of Object.keys(writes)) {
    assert.match(
      describeFailure(['write', name]),
      /^write: A (Date|Uint8Array) of the state was written into, .*Put a new one in its place/,
      name,
    )
  }
})

test('mutated bytes are detected even if the command throws a Rejection or is not the first in its log entry', () => {
  assert.match(describeFailure(['writeAndReject']), /^writeAndReject: .*of the state was written into/)
  assert.match(describeFailure(['read'], ['read'], ['write', 'index']), /^write: .*was written into/)
})

test('a reducer can mutate its input and the values that it created', () => {
  const replicated = startScribe()

  replicated.apply(
    2,
    commands([['put', new Uint8Array(2)], ['read'], ['put', new Uint8Array(3)]]),
    incarnation(1),
  )

  assert.equal(replicated.state.bytes, new Uint8Array([5, 6, 6]))
  assert.is(replicated.state.date.getTime(), 9)

  const later = commands([['write', 'index']], { first: 4 })
  assert.match(formatFailures(replicated.apply(3, later, incarnation(1))), /was written into/)
})

test('mutated dates are detected in a restored state', () => {
  const replicated = startScribe()

  replicated.restore(startScribe().snapshot())

  assert.match(
    formatFailures(replicated.apply(2, commands([['write', 'date']]), incarnation(1))),
    /A Date of the state/,
  )
})

test('without the guard, mutations are not detected', () => {
  const replicated = startScribe(false)

  replicated.apply(2, commands([['write', 'index']]), incarnation(1))

  assert.is(replicated.state.bytes[0], 9)
})

test('the error about a frozen object says what a reducer can change', () => {
  for (const command of ['changeFrozen', 'changeFrozenMap', 'origin', 'revision', 'random']) {
    assert.match(describeFailure([command]), new RegExp(`^${command}: .*may change the draft`))
  }
  assert.not.match(describeFailure(['throwOther']), /draft/)
})

test('onMembership cannot change the list of members', () => {
  const both = view({ participants: [member(1), member(2)] })
  const replicated = startScribe()

  assert.match(
    formatFailures(replicated.apply(2, both, incarnation(1))),
    /^onMembership: .*may change the draft/,
  )
  assert.is(replicated.members.length, 2)
})

test.run()
