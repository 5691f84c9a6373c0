import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { z } from 'zod'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { combine } from '../../machine/define/combine.ts'
import { defineMachine } from '../../machine/define/define-machine.ts'
import { ReplicatedState } from '../../machine/state/replicated-state.ts'
import { openReplica } from '../open/open-replica.ts'
import { carryOver } from './carry-over.ts'

function createMachine(size: z.ZodDefault<z.ZodInt>) {
  const settings = z.object({ kept: size, rejected: size, untouched: size })
  const part = defineMachine({ name: 'part', version: 1, settings, initial: () => ({}), reducers: {} })
  return combine({ name: 'whole', version: 1, parts: { part } })
}

test('after a machine is edited, a setting takes the new default unless it has an explicit value that is still valid', async () => {
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  await using replica = await openReplica({
    machine: createMachine(z.int().default(1)),
    group: 'g',
    voters: [1],
    transport,
  })
  await replica.part('part').submit.$settings({ kept: 1, rejected: 50 })

  const edited = createMachine(z.int().max(9).default(5))
  const reported: string[] = []
  const replicated = new ReplicatedState(edited)
  replicated.restore(
    await carryOver(edited, await replica.admin.capture(), ({ name }) => reported.push(name)),
  )

  equal(
    [replicated.state.part.settings, reported],
    [{ kept: 1, rejected: 5, untouched: 5 }, ['part.rejected']],
  )
})

test.run()
