// Tests the text that explains a violation. history.test-support.ts has the notation of `done` and `lost`.

import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { checkLinearizable } from './check-linearizable.ts'
import { done, lost } from './history.test-support.ts'
import type { Model, RecordedOperation } from './history.ts'
import { counterModel, type RegisterInput, type RegisterOutput, registerModel } from './models.ts'

const write = (value: number): RegisterInput<number> => ({ type: 'write', key: 'x', value })
const read: RegisterInput<number> = { type: 'read', key: 'x' }

function explain<State, Input, Output>(
  history: readonly RecordedOperation<Input, Output>[],
  model: Model<State, Input, Output>,
): string {
  const result = checkLinearizable(history, model)
  return result.verdict === 'ok' ? 'ok' : result.explanation
}

test('the explanation of a stale read shows the operations before it', () => {
  const history: RecordedOperation<RegisterInput<number>, RegisterOutput<number>>[] = [
    done(1, write(1), undefined, [0, 10]),
    done(2, write(2), undefined, [5, 20]),
    lost(4, write(3), 30),
    done(3, read, 1, [25, 40]),
    done(3, read, 2, [50, 60]),
  ]

  assert.is(
    explain(history, registerModel(0)),
    `
Key "x": no order of the operations explains their results.
3 of 4 completed operations can be put in order. The order ends with:
  ✓ client 2: write 2               ├─────┤
  ✓ client 1: write 1            ├─────┤
  ✓ client 3: read → 1                       ├─────┤
The state is then 1. No valid order continues with any of these:
  ✗ client 3: read → 2                                ├──┤
  ✗ client 4: write 3 → unknown                 ├───────────?`.trimStart(),
  )
})

test('if no operation can be the first, the explanation shows the initial state', () => {
  assert.is(
    explain([done(1, { type: 'read' } as const, 1, [0, 0])], counterModel(0)),
    `
Key "": no order of the operations explains their results.
0 of 1 completed operations can be put in order.
The state is then 0. No valid order continues with any of these:
  ✗ client 1: read → 1  ┼`.trimStart(),
  )
})

test('the explanation of a long history shows only the operations next to the violation', () => {
  const writes = Array.from({ length: 100 }, (_, i) => done(1, write(i), undefined, [2 * i, 2 * i + 1]))

  const explanation = explain([...writes, done(2, read, -1, [500, 501])], registerModel(0))

  assert.match(explanation, /100 of 101 completed/)
  assert.is(explanation.split('\n').length, 10)
  assert.match(explanation, /client 1: write 99 /)
})

test('if many operations could be next, the explanation shows some and counts the others', () => {
  const history = Array.from({ length: 20 }, (_, i) => done(i, read, -1, [0, 1]))

  const explanation = explain(history, registerModel(0))

  // Eight of the 20 candidates are shown.
  assert.match(explanation, /and 12 more$/)
})

test('inputs and outputs of a model without `describe` are formatted by util.inspect', () => {
  const { describe: _, ...bareModel } = counterModel()
  assert.match(explain([done(1, { type: 'read' } as const, 1, [0, 1])], bareModel), /\{ type: 'read' \} → 1/)
})

test.run()
