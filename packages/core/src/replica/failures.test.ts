// Partitions, crashes and restarts. Confirmed commands are kept, and each pending call settles exactly once.

import { setImmediate } from 'node:timers/promises'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { Rejection } from '../errors.ts'
import { MemoryNetwork } from '../in-process/memory-network.ts'
import { MemoryDisk } from '../in-process/memory-storage.ts'
import { defineMachine } from '../machine/define/define-machine.ts'
import type { Channel, Transport, TransportListener } from '../ports/transport.ts'
import { type Cluster, type CounterReplica, failureOf, onCluster, onOneNode } from './cluster.test-support.ts'
import { openReplica } from './open/open-replica.ts'

const test = suite('failures')
type Three = [CounterReplica, CounterReplica, CounterReplica]

/** Options that make reads on node 1 fail soon after the quorum is lost. */
const shortTimeoutOnNode1 = (nodeid: number) => (nodeid === 1 ? { timeouts: { noQuorumMs: 200 } } : {})

test(
  'an isolated member serves no reads, and each of its commands is applied once when it reconnects',
  onCluster(async (cluster) => {
    const [cutOff, second, third] = (await cluster.openAll(shortTimeoutOnNode1)) as Three

    await cutOff.submit.add(1)
    cluster.network.partition([[1], [2, 3]])
    const waiting = Array.from({ length: 5 }, () => cutOff.submit.add(10))
    assert.is(await failureOf(cutOff.read((state) => state.value)), 'NoQuorum')
    assert.is(cutOff.status.primary, false)
    assert.is(cutOff.state.value, 1)
    assert.is(await second.submit.add(100), 101)

    cluster.network.heal()
    assert.equal(await Promise.all(waiting), [111, 121, 131, 141, 151])
    assert.is(await third.read((state) => state.value), 151)
    assert.is(await cutOff.read((state) => state.value), 151)
  }),
)

test(
  'without a quorum, reads fail after noQuorumMs, and the error names the missing nodes',
  onCluster(async (cluster) => {
    const [cutOff] = (await cluster.openAll(shortTimeoutOnNode1)) as Three

    // On a busy host, noQuorumMs can pass before a round has found out which nodes are missing.
    const obstacleReported = new Promise<void>((resolve) => {
      cutOff.on('no-quorum', ({ obstacle }) => obstacle !== null && resolve())
    })
    cluster.network.partition([[1], [2, 3]])
    await obstacleReported
    await assertNoQuorum(cutOff, /the view has node 1; nodes 2, 3 are missing/)

    // The next read fails immediately. If it waited for noQuorumMs again, this test would hang.
    cutOff.admin.tune({ timeouts: { noQuorumMs: 3_600_000 } })
    await assertNoQuorum(cutOff, /nodes 2, 3 are missing/)
  }),
)

async function assertNoQuorum(replica: CounterReplica, message: RegExp): Promise<void> {
  const error: unknown = await replica.read((state) => state.value).catch((thrown: unknown) => thrown)
  assert.match(String(error), message)
}

test(
  'commands in flight when the ring breaks are applied once, in order',
  onCluster(async (cluster) => {
    const [first, second, third] = (await cluster.openAll()) as Three
    const responses: Promise<number>[] = []

    for (let round = 0; round < 6; round++) {
      for (let i = 0; i < 40; i++) responses.push(first.submit.add(1))
      await second.submit.add(0)
      cluster.network.partition(round % 2 === 0 ? [[1, 2], [3]] : [[1], [2, 3]])
      for (let i = 0; i < 40; i++) responses.push(first.submit.add(1))
      await new Promise((resolve) => setTimeout(resolve, 3))
      cluster.network.heal()
    }

    assert.equal(
      await Promise.all(responses),
      Array.from({ length: 480 }, (_, i) => i + 1),
    )
    assert.is(await third.read((state) => state.value), 480)
  }),
)

test(
  'a replica continues after its daemon has died and restarted',
  onCluster(async (cluster) => {
    const [first, second] = (await cluster.openAll()) as Three
    const down = first.once('down')

    cluster.network.crashNode(1)
    await down
    assert.equal(first.status.members, [])

    const waiting = first.submit.add(5)
    assert.is(await second.submit.add(1), 1)

    cluster.network.restartNode(1)
    assert.is(await waiting, 6)
  }),
)

test(
  'a replica that returns with an empty state receives everything from the others',
  onCluster(async (cluster) => {
    const [first, second] = (await cluster.openAll()) as Three
    for (let i = 0; i < 20; i++) await second.submit.add(1)
    await first.close()
    await second.submit.register('while it was away')

    const reopened = await cluster.open(1)
    const current = reopened.once('current')
    await reopened.ready()

    assert.equal(reopened.state, { value: 20, names: ['while it was away'] })
    assert.is((await current).snapshot, null, 'the entries were enough')
    assert.is(await reopened.submit.add(1), 21)
  }),
)

test(
  'a replica that joins late receives a snapshot instead of entries that are no longer in the log',
  onCluster(async (cluster) => {
    const limits = { retainedEntriesMax: 5 }
    const first = await cluster.open(1, { limits })
    const second = await cluster.open(2, { limits })
    const third = await cluster.open(3, { limits })
    for (let i = 0; i < 60; i++) await first.submit.add(1)
    await third.close()
    for (let i = 0; i < 60; i++) await second.submit.add(1)

    const late = await cluster.open(3, { limits })
    const caughtUp: string[] = []
    late.on('catching-up', ({ from, to }) => caughtUp.push(from < to ? 'catching-up' : `${from} to ${to}`))
    late.on('current', () => caughtUp.push('current'))
    const current = late.once('current')
    await late.ready()

    assert.is(late.state.value, 120)
    assert.is(await late.submit.add(1), 121)
    assert.is(caughtUp.at(0), 'catching-up')
    assert.is(caughtUp.at(-1), 'current')
    assert.ok(Number((await current).snapshot) > 60, 'it has received a snapshot')
  }),
)

test(
  'if all replicas have disks, confirmed commands survive when all crash at the same time',
  onCluster(async (cluster) => {
    const disks = new Map(cluster.nodes.map((nodeid) => [nodeid, new MemoryDisk()]))
    const withStorage = (nodeid: number) => ({ storage: (disks.get(nodeid) as MemoryDisk).open() })
    const before = (await cluster.openAll(withStorage)) as Three

    const results = await Promise.all(Array.from({ length: 30 }, () => before[1].submit.add(2)))
    assert.is(results.at(-1), 60)

    await crashAll(cluster, before, disks)
    const [first] = (await cluster.openAll(withStorage)) as Three
    assert.is(await first.read((state) => state.value), 60)
    assert.is(await first.submit.add(1), 61)
  }),
)

/** Kills all replicas without another write, like a power failure. */
async function crashAll(
  { network }: Cluster,
  replicas: Three,
  disks: ReadonlyMap<number, MemoryDisk>,
): Promise<void> {
  for (const disk of disks.values()) disk.crash()
  for (const { status } of replicas) network.killProcess(status.self)
  await Promise.all(replicas.map((replica) => replica.close()))
}

test(
  'a replica leaves when its disk fails, and the others continue',
  onCluster(async (cluster) => {
    const disk = new MemoryDisk()
    const [first, second] = (await cluster.openAll((nodeid) =>
      nodeid === 1 ? { storage: disk.open() } : {},
    )) as Three
    const stopped = first.once('stopped')
    const pending = failureOf(first.submit.add(1))

    // The command is sent at the end of this turn.
    await setImmediate()
    disk.fail(new Error('The disk is full.'))
    assert.match((await stopped).error.message, /on node 1 has stopped and left: The disk is full/)
    // The command may have been committed before the replica noticed the failure.
    assert.match(await pending, /StorageFailed unknown|fulfilled/)

    await waitUntil(() => second.status.members.length === 2, 'the first replica has left')
    assert.type(await second.submit.add(1), 'number')
  }),
)

/** Calls `listen`, lets the only replica of a group stop, and returns the codes of the process warnings. */
async function warningsAtStop(listen: (replica: CounterReplica) => void): Promise<unknown[]> {
  const codes: unknown[] = []
  const recordWarning = ({ code }: Error & { code?: string }): void => void codes.push(code)
  process.on('warning', recordWarning)

  await onOneNode(async (cluster) => {
    const disk = new MemoryDisk()
    const replica = await cluster.open(1, { storage: disk.open() })
    await replica.ready()

    listen(replica)
    disk.fail(new Error('The disk is full.'))
    await failureOf(replica.submit.add(1))
    await waitUntil(() => replica.status.ended !== null, 'the replica has stopped')
  })()

  await setImmediate() // A warning is emitted on the next turn.
  process.off('warning', recordWarning)
  return codes
}

test('a replica that stops emits a process warning only if nobody listens for `stopped`', async () => {
  assert.equal(await warningsAtStop(() => {}), ['QUORATE_STOPPED'])
  assert.equal(await warningsAtStop((replica) => replica.on('stopped', () => {})), [])
})

test(
  'a new group starts only when all voters are present',
  onCluster(async (cluster) => {
    const first = await cluster.open(1)
    const second = await cluster.open(2)
    const early = second.submit.add(1)

    await waitUntil(() => first.status.members.length === 2 && first.status.obstacle !== null, 'node 1 waits')
    const late = await first.ready({ deadlineMs: 100 }).catch(String)
    assert.match(
      String(late),
      /deadline passed before the replica was ready: .* start node 3\. If it already runs/,
    )
    assert.is(first.status.obstacle?.reason, 'bootstrap')

    await cluster.open(3)
    assert.is(await early, 1)
  }),
)

test(
  "an error's stack names the caller",
  onOneNode(async (cluster) => {
    const [replica] = (await cluster.openAll()) as [CounterReplica]

    async function registerTwice(): Promise<void> {
      await replica.submit.register('a')
      await replica.submit.register('a')
    }

    const error = (await registerTwice().catch((thrown: unknown) => thrown)) as Rejection
    assert.match(error.stack ?? '', /^Rejection: a is taken\n(.|\n)*registerTwice/)

    // The stack also names a caller that does not await the command.
    const forgetToAwait = () => replica.submit.register('a').catch(({ stack }: Error) => `${stack}`)
    const stacks: Promise<unknown>[] = []
    stacks.push(forgetToAwait())
    await waitUntil(() => replica.status.pending.commands === 0, 'the answer')
    assert.match(`${await stacks[0]}`, /the reducer 'register' rejected the command(.|\n)*forgetToAwait/)

    await replica.close()
    const closed = await replica.read(() => 1).catch((thrown: Error) => thrown.stack)
    assert.match(String(closed), /failures\.test/)
  }),
)

// While a channel closes, it still sends the messages that it has accepted. It may then report room for more
// messages, and the replica must ignore this.

/** A transport that accepts no messages while `full`. When a channel closes, the transport reports room. */
class BusyTransport implements Transport {
  full = false
  rejected = 0
  readonly #transport: Transport

  constructor(transport: Transport) {
    this.#transport = transport
  }

  nodeid(): Promise<number> {
    return this.#transport.nodeid()
  }

  get voteLock() {
    return this.#transport.voteLock as NonNullable<Transport['voteLock']>
  }

  async join(group: string, listener: TransportListener): Promise<Channel> {
    const channel = await this.#transport.join(group, listener)
    let closing = false

    return {
      self: channel.self,
      messageBytesMax: channel.messageBytesMax,
      send: (bytes) => {
        if (closing) throw new Error('The channel was closed.')
        if (!this.full) return channel.send(bytes)
        this.rejected += 1
        return false
      },
      async close() {
        closing = true
        listener({ type: 'drain' })
        await channel.close()
      },
    }
  }
}

test(
  'a closing replica does not send commands that are blocked by back-pressure',
  onCluster(async (cluster) => {
    const transport = new BusyTransport(cluster.network.node(1))
    const [first] = await cluster.openAll((nodeid) => (nodeid === 1 ? { transport } : {}))

    transport.full = true
    const pending = first?.submit.add(1).catch(String)
    await waitUntil(() => transport.rejected > 0)
    await first?.close()

    assert.match(String(await pending), /Closed|closed/)
  }),
)

test(
  'when a replica closes, it stores the last commit index',
  onOneNode(async (cluster) => {
    const disk = new MemoryDisk()
    const replica = await cluster.open(1, { storage: disk.open() })

    await replica.submit.add(1)
    const { applied } = replica.status
    await replica.close()
    const stored = await disk.open().load()

    assert.is(stored?.record.commit, applied)
  }),
)

test(
  'a replica can be closed after its storage was closed',
  onOneNode(async (cluster) => {
    const storage = new MemoryDisk().open()
    const replica = await cluster.open(1, { storage })
    await replica.submit.add(1)

    await storage.close()
    await replica.close()
    await cluster.open(1)
  }),
)

// Errors thrown by functions of the machine.

const machine = defineMachine({
  name: 'alarm',
  version: 1,
  initial: () => ({ value: 0 }),
  timers: {
    fail() {
      throw new Error('a bug')
    },
    startCron: (_state, cron: string, { schedule }) => schedule('nightly', { cron }, 'fail'),
  },
  reducers: {
    add: (state, by: number) => (state.value += by),
    gamble: (state) => (state.value = Math.random()),
    failLater: (_state, key: string, { schedule }) => schedule(key, { afterMs: 0 }, 'fail'),
    failByCron: (_state, cron: string, { schedule }) => schedule('start', { afterMs: 0 }, 'startCron', cron),
  },
  onMembership(state, { left }) {
    state.value += 100
    if (left.length > 0) throw new Error(`${left.length} left`)
  },
})

test('all members of a group use the same `guard` value, regardless of their options', async () => {
  const network = new MemoryNetwork({ nodes: [1, 2, 3] })
  const open = (nodeid: number) =>
    openReplica({
      machine,
      group: 'alarm',
      transport: network.node(nodeid),
      voters: [1, 2, 3],
      guard: nodeid !== 2,
    })

  const replicas = await Promise.all([1, 2, 3].map(open))

  for (const replica of replicas) {
    assert.is(await failureOf(replica.submit.gamble()), 'CommandFailed unapplied')
    // `onMembership` adds 100 in each of possibly several views, so a multiple of 100 shows that `gamble`
    // changed nothing.
    assert.is((await replica.submit.add(0)) % 100, 0)
  }

  await Promise.all(replicas.map((replica) => replica.close()))
})

test('each replica reports errors from timers and onMembership, and continues', async () => {
  const network = new MemoryNetwork({ nodes: [1, 2] })
  const open = (nodeid: number) =>
    openReplica({ machine, group: 'alarm', transport: network.node(nodeid), voters: [1] })
  const [first, second] = await Promise.all([open(1), open(2)])
  const messages: string[] = []

  for (const replica of [first, second]) {
    replica.on('warning', (warning) => {
      if (warning.notice === 'machine-failed') messages.push(`${warning.name}: ${warning.text}`)
    })
  }

  await second.submit.failLater('a')
  await waitUntil(() => messages.length === 2, 'both replicas have reported the error')
  for (const message of messages) assert.match(message, /^fail: The timer 'fail' failed at entry \d+: a bug/)

  const { value } = first.state
  await second.close()
  await waitUntil(() => messages.length === 3, 'the first replica has reported the error')
  assert.match(String(messages[2]), /^onMembership: onMembership failed at entry \d+: 1 left/)
  // The 100 that `onMembership` added before it threw was rolled back.
  assert.is(await first.submit.add(1), value + 1)

  await first.close()
})

test('if a timer schedules an invalid cron expression, the warning names the timer and the expression', async () => {
  const network = new MemoryNetwork({ nodes: [1] })
  const replica = await openReplica({ machine, group: 'alarm', transport: network.node(1), voters: [1] })
  const warned = replica.once('warning')

  await replica.submit.failByCron('61 * * * *')
  const warning = await warned

  assert.ok(warning.notice === 'machine-failed')
  assert.match(warning.text, /^The timer 'nightly' cannot fire again: .*'61 .* is not valid: .*isCron/)

  await replica.close()
})

test('the machine learns why each member has left', async () => {
  const departures = defineMachine({
    name: 'departures',
    version: 1,
    initial: () => ({ left: [] as string[] }),
    reducers: {},
    onMembership(state, { left }) {
      for (const { nodeid, reason } of left) state.left.push(`${nodeid} ${reason}`)
    },
  })

  const network = new MemoryNetwork({ nodes: [1, 2, 3, 4] })
  const open = (nodeid: number) =>
    openReplica({ machine: departures, group: 'departures', transport: network.node(nodeid), voters: [1] })
  const replicas = await Promise.all([open(1), open(2), open(3), open(4)])
  const [first, second, third] = replicas

  await waitUntil(() => first.status.members.length === 4, 'all are members')
  await second.ready()
  await second.close()
  await waitUntil(() => first.state.left.length === 1, 'node 2 has left')

  network.killProcess(third.status.self)
  await waitUntil(() => first.state.left.length === 2, 'node 3 has left')

  network.crashNode(4)
  await waitUntil(() => first.state.left.length === 3, 'node 4 has left')

  assert.equal(first.state.left, ['2 left', '3 process-died', '4 node-lost'])

  await Promise.all(replicas.map((replica) => replica.close()))
})

test('a warning without listeners becomes a process warning', async () => {
  const network = new MemoryNetwork({ nodes: [1] })
  const replica = await openReplica({ machine, group: 'alarm', transport: network.node(1), voters: [1] })
  const warnings: string[] = []
  const recordWarning = ({ message }: Error) => warnings.push(message)
  process.on('warning', recordWarning)

  for (const key of ['a', 'b', 'c']) await replica.submit.failLater(key)
  await replica.submit.add(0) // By then, all timers have fired.
  await waitUntil(() => warnings.length > 0, 'the warning is emitted')
  process.off('warning', recordWarning)

  assert.is(warnings.length, 1, 'one warning for all timers that call the same function')
  assert.match(String(warnings[0]), /^The replica of 'alarm' on node 1: The timer 'fail' failed/)

  await replica.close()
})

test.run()
