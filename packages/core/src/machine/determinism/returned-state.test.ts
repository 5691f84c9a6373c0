import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { defineMachine } from '../define/define-machine.ts'
import { commands, incarnation, process as member, view } from '../machine.test-support.ts'
import { ReplicatedState } from '../state/replicated-state.ts'

const machine = defineMachine({
  name: 'styles',
  version: 1,
  initial: () => ({ count: 0, names: [] as string[] }),
  reducers: {
    arrow: (state) => ({ ...state, count: state.count + 1 }),
    method(old, name: string) {
      return { ...old, names: [...old.names, name] }
    },
    copy(state) {
      state.names.push('a')
      return { ...state, isCopy: true }
    },
    sizes: (state) => ({ count: 1, names: [...state.names].length }),
  },
})

function applyCommand(name: string) {
  const replicated = new ReplicatedState(machine)
  replicated.apply(1, view({ participants: [member(1)] }), incarnation(1))
  return replicated.apply(2, commands([[name, 'ann']]), incarnation(1))
}

test('a reducer that returns a changed copy of the state fails, and the error says how to fix it', () => {
  match(`${applyCommand('arrow').failures[0]?.error}`, /'arrow' returned a changed copy .* state\.count = /)
  match(`${applyCommand('method').failures[0]?.error}`, /state\.names = /)
})

test('a reducer may return a copy of the state, or an object with the same keys', () => {
  for (const name of ['copy', 'sizes']) {
    const { outcomes, failures } = applyCommand(name)
    equal(failures, [])
    is(outcomes[0]?.type, 'result')
  }
})

test.run()
