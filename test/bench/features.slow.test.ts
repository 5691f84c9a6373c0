// Checks that `npm run bench -- features` has a cell for each operation. The operations come from the code, so
// a new one fails here until it has a row in bench/features/rows, or is listed below as administration.

import { DevGroup, type Service } from '@quorate/server'
import type { Io } from '@quorate/server/internal/command-line'
import { readEtcdProtocol } from '@quorate/store/internal'
import protobuf from 'protobufjs'
import { service as quorate } from 'quorate'
import { test } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { service as board } from '../../bench/features/board/service.ts'
import type { InterfaceName } from '../../bench/features/feature.ts'
import { features } from '../../bench/features/rows/all.ts'
import { createQuorate } from '../../services/quorate/src/program.ts'

const cells = features.flatMap(({ cells, grpc }) => (grpc === undefined ? cells : [grpc, ...cells]))

function listUncovered(via: InterfaceName, operations: readonly string[]): string[] {
  const covered = cells.filter((cell) => cell.via === via).flatMap(({ covers }) => covers)

  ok(operations.length > 0)
  return operations.filter((operation) => !covered.includes(operation)).sort()
}

function listOperations({ mounts }: Service): string[] {
  return mounts
    .filter(({ namespace }) => namespace !== 'cluster')
    .flatMap(({ namespace, versions: [newest] }) =>
      [...newest.operations.keys()].map((key) => (namespace ? key.replace('/', `/${namespace}/`) : key)),
    )
}

for (const via of ['http', 'client'] as const) {
  test(`each operation of the services has a cell for the interface "${via}"`, () => {
    equal(listUncovered(via, listOperations(quorate)), ['commands/jobs/resumeRestored'])
  })

  test(`each operation of a user's service has a cell for the interface "${via}"`, () => {
    // It only cleans up after the cells with lists.
    equal(listUncovered(via, [...listOperations(board), 'events']), ['commands/dropList'])
  })
}

test('each route for keys has a cell', async () => {
  await using group = await DevGroup.open(quorate, { log: null })
  const response = await fetch(`${group.url(1)}/openapi.json`)
  const { paths } = (await response.json()) as { paths: Record<string, object> }

  const routes = Object.entries(paths)
    .filter(([path]) => path.startsWith('/keys'))
    .flatMap(([, methods]) => Object.keys(methods).map((method) => `${method.toUpperCase()} /keys`))
  equal(listUncovered('rest', routes), [])
})

test("each method of etcd's API has a cell, apart from those for administration", () => {
  const administration = ['Auth', 'Cluster', 'Maintenance']
  const packages = readEtcdProtocol().nestedArray as protobuf.Namespace[]

  const methods = packages
    .flatMap(({ nestedArray }) => nestedArray.filter((member) => member instanceof protobuf.Service))
    .filter(({ name }) => !administration.includes(name))
    .flatMap(({ name, methodsArray }) => methodsArray.map((method) => `${name}/${method.name}`))
  equal(listUncovered('grpc', methods), [])
})

test('each command of the CLI for keys, locks and jobs has a cell', async () => {
  const { commands } = await createQuorate(['job'], {} as Io)

  const names = commands
    .filter((parent) => ['kv', 'lock', 'job'].includes(parent.name()))
    .flatMap((parent) => parent.commands.map((command) => `${parent.name()} ${command.name()}`))
    .filter((name) => !name.endsWith(' help'))
  equal(listUncovered('cli', [...names, 'backup', 'restore', 'call', 'watch']), [])
})

test('each method of a replica that reads or changes the state has a cell', async () => {
  await using group = await DevGroup.open(board, { log: null })
  const prototype = Object.getPrototypeOf(group.node(1).replica)

  const methods = Object.entries(Object.getOwnPropertyDescriptors(prototype))
    .filter(([name, { value }]) => typeof value === 'function' && name !== 'constructor')
    .map(([name]) => `replica.${name}`)

  // These select a replica or its options, are a `read` without a result, or concern its life cycle.
  const others = [
    'barrier',
    'close',
    'on',
    'once',
    'part',
    'ready',
    'setLabels',
    'timesOf',
    'whileLeading',
    'with',
  ]
  equal(
    listUncovered('embedded', [...methods, 'replica.submit']),
    others.map((name) => `replica.${name}`),
  )
})

test.run()
