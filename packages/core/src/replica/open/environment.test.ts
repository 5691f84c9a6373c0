import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { MemoryDisk } from '../../in-process/memory-storage.ts'
import { defineMachine } from '../../machine/define/define-machine.ts'
import { startGroup, viewWithoutGuard } from '../../machine/determinism/unguarded.test-support.ts'
import { Table } from '../../machine/tables/table.ts'
import type { Transport } from '../../ports/transport.ts'
import { openReplica } from './open-replica.ts'
import type { ReplicaOptions } from './options.ts'

const machine = defineMachine({
  name: 'names',
  version: 1,
  initial: () => ({ names: new Table<string>().indexedBy({ lower: (name) => name.toLocaleLowerCase() }) }),
  reducers: { add: ({ names }, name: string) => void names.set(name, name) },
})

const inMemory = (): Transport => new MemoryNetwork({ nodes: [1] }).node(1)

function acrossHosts(): Transport {
  const { reach, ...transport } = inMemory()
  return transport
}

function setEnvironment(value: string | undefined): void {
  delete process.env['NODE_ENV']
  if (value !== undefined) process.env['NODE_ENV'] = value
}

async function isGuardOn(options: Pick<ReplicaOptions, 'transport' | 'storage' | 'guard'>): Promise<boolean> {
  await using replica = await openReplica({ machine, group: 'names', ...options })
  return await replica.submit.add('Ann').then(
    () => false,
    ({ cause }) => {
      is(cause.code, 'Nondeterministic')
      return true
    },
  )
}

// In memory without a disk, in memory with a disk, and across hosts.
const expectations = [
  [undefined, [true, false, false]],
  ['staging', [true, false, false]],
  ['production', [false, false, false]],
  ['development', [true, true, true]],
  ['test', [true, true, true]],
] as const

for (const [environment, expected] of expectations) {
  test(`with NODE_ENV ${environment}, the guard is on only where somebody is evidently developing`, async () => {
    setEnvironment(environment)

    const actual = [
      await isGuardOn({ transport: inMemory() }),
      await isGuardOn({ transport: inMemory(), storage: new MemoryDisk().open() }),
      await isGuardOn({ transport: acrossHosts() }),
    ]

    equal(actual, expected)
  })
}

test('the option guard overrides NODE_ENV', async () => {
  setEnvironment('production')
  is(await isGuardOn({ transport: acrossHosts(), guard: true }), true)

  setEnvironment('development')
  is(await isGuardOn({ transport: inMemory(), guard: false }), false)
})

test('a snapshot opens although the guard was turned on after its rows were indexed', () => {
  const group = startGroup(machine)
  group.applyCommands([['add', 'Ann']])
  group.apply(viewWithoutGuard({ guard: true }))

  group.restart()

  equal([...group.replicated.state.names.where('lower', 'ann')], [['Ann', 'Ann']])
})

test.run()
