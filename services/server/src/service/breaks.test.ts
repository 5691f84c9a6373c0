// Tests the option `breaks` at run time. test/compiler checks what it allows.

import { defineMachine } from '@quorate/core'
import { test } from 'uvu'
import { not, throws } from 'uvu/assert'
import { defineService } from '../index.ts'

const machine = defineMachine({ name: 'flags', version: 1, initial: () => ({ on: true }), reducers: {} })
const v1 = defineService({ machine, watches: { on: ({ on }) => on } })
const next = {
  machine: defineMachine({ ...machine.definition, version: 2, previous: machine }),
  previous: v1,
}

test('the next version does not inherit an exemption', () => {
  const v2 = defineService({ ...next, watches: { on: ({ on }) => Number(on) }, breaks: ['watches.on'] })

  not.ok('breaks' in v2.definition)
})

test('an exemption must name something that the previous version has', () => {
  for (const name of ['watches.off', 'queries.on', 'events'] as const) {
    throws(() => defineService({ ...next, breaks: [name] }), /which previous does not have/)
  }
})

test.run()
