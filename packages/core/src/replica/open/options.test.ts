// openReplica rejects invalid options, and the error says what to change.

import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { QuorateError } from '../../errors.ts'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { MemoryDisk } from '../../in-process/memory-storage.ts'
import { defineMachine } from '../../machine/define/define-machine.ts'
import type { Storage } from '../../ports/storage.ts'
import type { Transport } from '../../ports/transport.ts'
import { type CounterReplica, counter, onCluster } from '../cluster.test-support.ts'
import type { VotersDiffer } from '../reports/warnings.ts'
import { openReplica } from './open-replica.ts'
import type { ReplicaOptions } from './options.ts'

const test = suite('replica options')

const network = new MemoryNetwork({ nodes: [1, 2] })
const validOptions: ReplicaOptions<typeof counter> = {
  machine: counter,
  group: 'options',
  transport: network.node(1),
  voters: [1],
}
const narrow = defineMachine({
  name: 'narrow',
  version: 1,
  initial: () => ({}),
  reducers: {},
  limits: { openCommandsMax: 10 },
})

// biome-ignore lint/suspicious/noExplicitAny: callers without TypeScript can pass anything.
type UntypedOptions = { readonly [Name in keyof ReplicaOptions]?: any }

const invalidCases: readonly [description: string, options: UntypedOptions, message: RegExp][] = [
  ['a misspelt option', { voter: [1] } as UntypedOptions, /there is no option voter. Did you mean voters\?/],
  ['a history of 0 entries', { history: { entriesMax: 0 } }, /history.entriesMax must be a positive integer/],
  [
    'an unknown option',
    { zone: 1 } as UntypedOptions,
    /there is no option zone. Valid names: machine, group, transport, voters,/,
  ],
  [
    'an empty list of voters',
    { voters: [] },
    /voters is empty: list the ids of the nodes; give every node the same list/,
  ],
  ['a number as voters', { voters: 3 }, /voters is 3: give a list of node ids, such as \[1, 2, 3\]/],
  ['null as voters', { voters: null }, /voters is null: give a list/],
  ['a voter listed twice', { voters: [1, 2, 1] }, /voters contains node 1 twice: list it once/],
  ['node id 0', { voters: [1, 0] }, /voters has the invalid node id 0: a node id is a whole number/],
  ['an undefined node id', { voters: [1, undefined] }, /voters has the invalid node id undefined: a/],
  ['a string as node id', { voters: ['1'] }, /voters has the invalid node id '1': a node/],
  ['a number as group', { group: 5 }, /group must be a string/],
  ['an empty group name', { group: '' }, /group name is empty/],
  ['a group name of 128 bytes', { group: 'ä'.repeat(64) }, /at most 127 bytes \(got 128\)/],
  ['a missing machine', { machine: undefined }, /machine is missing: give what defineMachine returned/],
  [
    'a definition instead of a machine',
    { machine: { name: 'raw' } },
    /machine has no method open\(\): give what defineMachine returned/,
  ],
  ['a missing transport', { transport: undefined }, /transport is missing/],
  [
    'a network instead of a transport',
    { transport: network },
    /transport has no method join\(\): give a Transport, such as .*node\(1\)/,
  ],
  [
    'a disk instead of a storage',
    { storage: new MemoryDisk() },
    /storage has no method load\(\): .* new MemoryDisk\(\)\.open\(\)/,
  ],
  ['an object that is not a clock', { clock: Date }, /clock has no method monotonicMs\(\)/],
  ['an unknown role', { role: 'leader' }, /role must be 'voter' or 'learner' \(got 'leader'\)/],
  ['a string as guard', { guard: 'on' }, /guard must be true or false \(got 'on'\)/],
  [
    'a controller instead of its signal',
    { signal: new AbortController() },
    /signal must be an AbortSignal.* pass its \.signal/,
  ],
  ['an unknown policy', { policy: 'all' }, /policy must be 'majority' or 'votequorum' \(got 'all'\)/],
  ['the policy votequorum without storage', { policy: 'votequorum' }, /'votequorum' needs storage/],
  ['an unknown overload', { overload: 'drop' }, /overload must be 'wait' or 'reject' \(got 'drop'\)/],
  ['a limit of 0', { limits: { openCommandsMax: 0 } }, /limits.openCommandsMax must be a positive integer/],
  [
    'a string as limit',
    { limits: { openBytesMax: '1MB' } },
    /limits.openBytesMax must be a positive integer \(got '1MB'\)/,
  ],
  ['a number as limits', { limits: 5 }, /limits must be an object \(got 5\)/],
  ['an unknown timeout', { timeouts: { ttl: 5 } }, /there is no timeouts.ttl. Valid names: .*noQuorumMs/],
  [
    'an unknown limit',
    { limits: { commandsMax: 5 } },
    /there is no limits.commandsMax. Did you mean openCommandsMax/,
  ],
  ['a negative timeout', { timeouts: { noQuorumMs: -1 } }, /timeouts.noQuorumMs must be a positive integer/],
  [
    'a collectionMsMax in which no round can finish',
    { timeouts: { collectionMs: 1, collectionMsMax: 5 } },
    /collectionMsMax must be at least 100 \(got 5\)/,
  ],
  // 16777216 (16 MiB) is the default of `openBytesMax`, and 65536 that of `backlogEntriesMax`.
  [
    'a queuedBytesMax below openBytesMax',
    { limits: { queuedBytesMax: 1000 } },
    /queuedBytesMax must be at least 16777216 \(got 1000\)/,
  ],
  [
    'a backlogBytesMax below openBytesMax',
    { limits: { backlogBytesMax: 1000 } },
    /backlogBytesMax must be at least 16777216 \(got 1000\)/,
  ],
  [
    'a backlogEntriesMax below uncommittedEntriesMax',
    { limits: { uncommittedEntriesMax: 100_000 } },
    /backlogEntriesMax must be at least 100000 \(got 65536\)/,
  ],
  [
    'an openCommandsMax above that of the machine',
    { machine: narrow },
    /raise openCommandsMax in the machine's limits/,
  ],
]

for (const [description, options, message] of invalidCases) {
  test(`openReplica rejects ${description}, and leaves nothing open`, async () => {
    const error = await openReplica({ ...validOptions, ...options } as ReplicaOptions).catch(
      (thrown: unknown) => thrown,
    )

    assert.instance(error, QuorateError)
    assert.is((error as QuorateError).code, 'BadOption')
    assert.match(String(error), message)

    // This would hang if the failed call still held the node's vote.
    await (await openReplica(validOptions)).close()
  })
}

test('an option set to undefined takes its default', async () => {
  const replica = await openReplica({
    ...validOptions,
    limits: { openBytesMax: undefined },
    clock: undefined,
  } as unknown as ReplicaOptions<typeof counter>)

  await replica.submit.add(1)

  assert.is(replica.status.role, 'voter')

  await replica.close()
})

test('a replica keeps the stored voters if the option `voters` lists others, and warns', async () => {
  const disk = new MemoryDisk()
  const replica = await openReplica({ ...validOptions, storage: disk.open() })
  await replica.submit.add(1)
  await replica.close()

  const restarted = await openReplica({ ...validOptions, voters: [1, 2], storage: disk.open() })
  const warnings = recordVoterWarnings(restarted)
  assert.is(await restarted.submit.add(1), 2)
  assert.equal(warnings, [{ notice: 'voters-differ', voters: [1], configured: [1, 2] }])

  await restarted.close()
})

test('openReplica without options says which options are required', async () => {
  const error = await openReplica(undefined as never).catch((thrown: unknown) => thrown)
  assert.match(String(error), /at least machine, group and transport/)
})

test('openReplica throws VersionTooNew if the storage belongs to a newer machine', async () => {
  const versioned = (version: number) =>
    defineMachine({ name: 'versioned', version, initial: () => ({}), reducers: { go() {} } })
  const disk = new MemoryDisk()
  const options = { group: 'versions', transport: new MemoryNetwork({ nodes: [1] }).node(1), voters: [1] }
  const newer = await openReplica({ ...options, machine: versioned(2), storage: disk.open() })
  await newer.submit.go()
  await newer.close()

  const older = openReplica({ ...options, machine: versioned(1), storage: disk.open() })
  const error = (await older.catch((thrown: unknown) => thrown)) as QuorateError

  assert.is(error.code, 'VersionTooNew')
  assert.match(error.message, /has version 2, but this build has version 1 .* Start a newer build/)
})

test('openReplica rejects a stored command for which the machine has no reducer', async () => {
  const disk = new MemoryDisk()
  const network = new MemoryNetwork({ nodes: [1] })
  const options = { group: 'machines', transport: network.node(1), voters: [1] }
  const first = await openReplica({ ...options, machine: counter, storage: disk.open() })
  await first.submit.add(1)
  await first.close()

  const other = defineMachine({ name: 'counter', version: 1, initial: () => ({}), reducers: {} })
  const opened = await openReplica({ ...options, machine: other, storage: disk.open() }).catch(String)

  assert.match(String(opened), /this build lacks command 'add'/)
})

// Without the option `voters`, a new group takes its voters from the cluster's configuration. An existing
// group keeps its voters.

/** Returns `transport` with another list of configured nodes. */
const withNodeList = (transport: Transport, nodeids: readonly number[]): Transport => ({
  ...transport,
  configuredNodes: async () => nodeids,
})

/** Opens a replica on node 1. The cluster is configured with the nodes `nodeids`. */
function open(
  network: MemoryNetwork,
  nodeids: readonly number[],
  options: Partial<ReplicaOptions<typeof counter>> = {},
): Promise<CounterReplica> {
  const transport = withNodeList(network.node(1), nodeids)
  return openReplica({ machine: counter, group: 'voters', transport, ...options })
}

function recordVoterWarnings(replica: CounterReplica): VotersDiffer[] {
  const warnings: VotersDiffer[] = []
  replica.on('warning', (warning) => {
    if (warning.notice === 'voters-differ') warnings.push(warning)
  })
  return warnings
}

async function rejection(opening: Promise<unknown>): Promise<string> {
  const error = await opening.catch((thrown: unknown) => thrown)

  assert.instance(error, QuorateError)
  assert.is((error as QuorateError).code, 'BadOption')

  return (error as QuorateError).message
}

/** Opens the disk again. This fails if `openReplica` did not close the storage. */
const reopen = (disk: MemoryDisk): Storage => disk.open()

test(
  'without the option `voters`, all configured nodes vote',
  onCluster(async (cluster) => {
    const replicas = await cluster.openAll(() => ({ voters: undefined }))
    const warnings = replicas.map(recordVoterWarnings)

    await replicas[0]?.submit.add(1)

    for (const { status } of replicas) {
      assert.equal([status.voters.nodeids, status.role], [[1, 2, 3], 'voter'])
    }
    assert.equal(warnings, [[], [], []])
  }),
)

test('openReplica needs voters if the transport does not know the nodes', async () => {
  const { join, ...rest } = new MemoryNetwork({ nodes: [1] }).node(1)
  const { configuredNodes, ...transport } = { join, ...rest }
  assert.type(configuredNodes, 'function')

  const disk = new MemoryDisk()
  const opening = openReplica({ machine: counter, group: 'voters', transport, storage: disk.open() })
  assert.match(await rejection(opening), /voters is missing, and this transport does not know/)

  await reopen(disk).close()
})

test('openReplica needs voters if the cluster has no node list', async () => {
  const disk = new MemoryDisk()

  const opening = open(new MemoryNetwork({ nodes: [1] }), [], { storage: disk.open() })

  assert.match(await rejection(opening), /voters is missing, and the cluster has no node list \(nodelist /)

  await reopen(disk).close()
})

test('openReplica closes the storage if the node list cannot be read', async () => {
  const disk = new MemoryDisk()
  const transport: Transport = {
    ...new MemoryNetwork({ nodes: [1] }).node(1),
    configuredNodes: () => Promise.reject(new Error('no daemon')),
  }

  const options = { machine: counter, group: 'voters', transport, storage: disk.open() }

  assert.match(String(await openReplica(options).catch(String)), /no daemon/)

  await reopen(disk).close()
})

test('after the node list is edited, a replica keeps its voters and warns once, but rejects a different policy', async () => {
  const network = new MemoryNetwork({ nodes: [1, 2] })
  const disk = new MemoryDisk()
  const first = await open(network, [1], { storage: disk.open() })
  await first.submit.add(1)
  await first.close()

  const restarted = await open(network, [1, 2], { storage: disk.open() })
  const warnings = recordVoterWarnings(restarted)
  await restarted.submit.add(1)
  assert.equal(restarted.status.voters.nodeids, [1])

  // A new view does not repeat the warning.
  network.partition([[1], [2]])
  await waitUntil(() => restarted.status.members.length === 1, 'node 1 is alone')
  await restarted.submit.add(1)
  assert.equal(warnings, [{ notice: 'voters-differ', voters: [1], configured: [1, 2] }])

  await restarted.close()
  const other = open(network, [1], { storage: disk.open(), policy: 'votequorum' })
  assert.match(await rejection(other), /has the policy majority, but this .* the policy votequorum/)
})

for (const voters of [undefined, [1, 2]]) {
  test(`until a group starts, ${voters ? 'the option `voters`' : 'the node list'} may change`, async () => {
    const network = new MemoryNetwork({ nodes: [1] })
    const disk = new MemoryDisk()
    const waiting = await open(network, [1, 2], { storage: disk.open(), voters })
    await waitUntil(() => waiting.status.obstacle !== null, 'node 1 waits for node 2')
    await waiting.close()

    const alone = await open(network, [1], { storage: disk.open(), voters: voters && [1] })
    const warnings = recordVoterWarnings(alone)
    await alone.submit.add(1)

    assert.equal([alone.status.voters.nodeids, warnings], [[1], []])

    await alone.close()
  })
}

test('a voter continues to vote after it was removed from the node list', async () => {
  const network = new MemoryNetwork({ nodes: [1] })
  const disk = new MemoryDisk()
  const first = await open(network, [1], { storage: disk.open() })
  await first.submit.add(1)
  await first.close()

  const restarted = await open(network, [2], { storage: disk.open() })
  await restarted.submit.add(1)

  assert.equal([restarted.status.role, restarted.status.voters.nodeids], ['voter', [1]])

  await restarted.close()
})

test(
  'a node that is added to the cluster after the group started is a standby, and emits a warning',
  onCluster(
    async (cluster) => {
      const [first] = await Promise.all(
        [2, 3, 4].map((nodeid) => cluster.open(nodeid, { voters: [2, 3, 4] })),
      )
      await first?.submit.add(1)

      const added = await cluster.open(1, { voters: undefined })
      const warnings = recordVoterWarnings(added)
      await added.ready()

      assert.equal([added.status.role, added.status.voters.nodeids], ['standby', [2, 3, 4]])
      assert.is(await added.read((state) => state.value), 1)
      assert.equal(warnings, [{ notice: 'voters-differ', voters: [2, 3, 4], configured: [1, 2, 3, 4] }])
    },
    [1, 2, 3, 4],
  ),
)

test(
  'a new group has at most `votersMax` voters, waits for all listed nodes, and does not warn about the others',
  onCluster(
    async (cluster) => {
      const openNode = (nodeid: number) => cluster.open(nodeid, { voters: undefined, votersMax: 2 })
      const [first] = await Promise.all([openNode(1), openNode(2)])
      const warnings = recordVoterWarnings(first)

      await waitUntil(() => first.status.members.length === 2 && first.status.obstacle !== null, 'they wait')
      assert.is(first.status.primary, false)

      const last = await openNode(3)
      await Promise.all([first.submit.add(1), last.submit.add(1)])
      assert.equal([last.status.role, last.status.voters.nodeids, warnings], ['standby', [1, 2], []])
      assert.match(await rejection(cluster.open(3, { votersMax: 0 })), /votersMax must be/)
    },
    [1, 2, 3],
  ),
)

test.run()
