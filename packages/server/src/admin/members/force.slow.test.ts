// Messages for operators, and orders that force a group to continue without lost nodes.

import { EventEmitter } from 'node:events'
import { defineMachine, type ForceOrder, MemoryNetwork, openReplica, type Replica } from '@quorate/core'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import type { RequestError } from '../../errors.ts'
import { logQuorum } from '../status/operator-messages.ts'
import { force } from './force.ts'
import type { ForcedReplica } from './force-outcome.ts'

const counter = defineMachine({
  name: 'counter',
  version: 1,
  initial: () => ({ value: 0 }),
  reducers: {
    add(state, by: number) {
      state.value += by
    },
  },
})

const voters = [1, 2, 3]
const timeouts = { noQuorumMs: 120_000 }

const open = (network: MemoryNetwork, node: number): Promise<Replica<typeof counter>> =>
  openReplica({ machine: counter, group: 'counter', transport: network.node(node), voters, timeouts })

interface Context {
  network: MemoryNetwork
  survivor: Replica<typeof counter>
}

const test = suite<Context>('operator')

/** Closes nodes 2 and 3, so that node 1 waits for them. */
test.before.each(async (context) => {
  const network = new MemoryNetwork({ nodes: voters })
  const [survivor, ...others] = await Promise.all(voters.map((node) => open(network, node)))
  context.network = network
  context.survivor = survivor as Context['survivor']

  await Promise.all([survivor, ...others].map((replica) => replica?.ready()))
  await Promise.all(others.map((replica) => replica.close()))
  await waitUntil(() => context.survivor.status.obstacle?.reason === 'no-quorum')
})

test.after.each(({ survivor }) => survivor.close())

/** Returns the error if the order is rejected, or `null` if the group continues. */
function tryForce(
  { survivor }: Context,
  order: ForceOrder,
  deadlineMs = 60_000,
): Promise<RequestError | null> {
  return force(survivor, order, deadlineMs).then(
    () => null,
    (error) => error,
  )
}

/** Returns a fake replica that calls `onForce` when it receives an order, so that the test can emit its events. */
function createStub(status: ForcedReplica['status'], onForce: (events: EventEmitter) => void) {
  const events = new EventEmitter()

  return {
    status,
    on(name: string, listener: (event: object) => void) {
      events.on(name, listener)
      return () => {}
    },
    admin: { force: () => onForce(events) },
  }
}

for (const [order, reason] of [
  [{}, /not listed: 2, 3/],
  [{ missing: [2] }, /not listed: 3/],
  [{ missing: [2, 3] }, /would vote \(1, 2, 3\) must be in the view/],
  [{ missing: [2, 3], voters: [1, 2] }, /would vote \(1, 2\) must be in the view/],
] as const) {
  test(`the order ${JSON.stringify(order)} is rejected immediately, and the error suggests an order that works`, async (context) => {
    const error = await tryForce(context, order)

    equal([error?.status, error?.code], [409, 'no-quorum'])
    match(error?.message ?? '', reason)

    const details = error?.details as { order: ForceOrder }
    is(await tryForce(context, details.order), null)
    is(context.survivor.status.primary, true)
  })
}

test('an order is rejected while the group has a majority', async (context) => {
  await tryForce(context, { missing: [2, 3], voters: [1] })
  const standbys = await Promise.all([2, 3].map((node) => open(context.network, node)))
  await Promise.all([context.survivor, ...standbys].map((replica) => replica.barrier()))

  const error = await tryForce(context, { voters })

  equal([error?.status, error?.code, context.survivor.status.voters.nodeids], [409, 'rejected', [1]])
  match(error?.message ?? '', 'quorate members')

  await Promise.all(standbys.map((replica) => replica.close()))
})

test('an order that has taken effect succeeds, even if the group cannot commit yet', async ({ survivor }) => {
  const { status } = survivor

  // In this stub and those below, a new `generation` tells `force` that its order has taken effect.
  const replica = {
    status,
    on: () => () => {},
    admin: {
      force() {
        replica.status = { ...status, generation: 'another' }
      },
    },
  }

  is((await force(replica, { missing: [2, 3], voters: [1] }, 10)).primary, false)
})

test('an order fails if the missing nodes return before a round has carried it out', async () => {
  const network = new MemoryNetwork({ nodes: voters })
  const [first, ...others] = await Promise.all([open(network, 1), open(network, 2), open(network, 3)])
  await Promise.all([first, ...others].map((replica) => replica.ready()))
  network.partition([[1], [2, 3]])
  await waitUntil(() => first.status.obstacle?.reason === 'no-quorum')

  const forcing = force(first, { missing: [2, 3], voters: [1] }, 60_000)
  network.heal()
  const error = await forcing.catch((error) => error)
  const { nodeids } = first.status.voters
  await Promise.all([first, ...others].map((replica) => replica.close()))

  equal([error.code, nodeids], ['rejected', voters])
})

test('an order succeeds if it follows an ordinary epoch whose event comes late', async ({ survivor }) => {
  const replica = createStub(survivor.status, (events) => {
    events.emit('quorum')
    setImmediate(() => {
      replica.status = { ...replica.status, primary: true, generation: 'another' }
      events.emit('quorum')
    })
  })
  const order = { missing: [2, 3], voters: [1] }

  is((await force(replica as ForcedReplica, order, 60_000)).primary, true)
})

test('an order that is never carried out fails at its deadline, even if the group already has the voters that it lists', async (context) => {
  await tryForce(context, { missing: [2, 3], voters: [1] })
  const { survivor } = context
  const replica: ForcedReplica = {
    status: { ...survivor.status, primary: false },
    on: (name, listener) => survivor.on(name, listener),
    admin: { force: () => {} },
  }

  const error = await force(replica, { voters: [1] }, 10).catch((error) => error)

  equal([error.status, error.code], [504, 'undecided'])
})

test('an order can succeed even if an earlier round fails while the order waits', async ({ survivor }) => {
  const order = { missing: [2, 3], voters: [1] }
  const replica: ForcedReplica = {
    get status() {
      return survivor.status
    },
    on(name, listener) {
      // Simulates an old round that finishes after `force` listens, and before the order has an effect.
      const notify = listener as (event: object) => void
      if (name === 'no-quorum') setImmediate(notify, { obstacle: survivor.status.obstacle })
      return survivor.on(name, listener)
    },
    admin: { force: () => void setTimeout(() => survivor.admin.force(order), 20) },
  }

  const response = await force(replica, order, 60_000)

  equal(response.voters.nodeids, [1])
  is(survivor.status.primary, true)
})

test('if the old obstacle is reported again, and a new view then clears it, the order can still succeed', async ({
  survivor,
}) => {
  const { status } = survivor
  const replica = createStub(status, (events) => {
    events.emit('no-quorum', { obstacle: status.obstacle })
    replica.status = { ...status, obstacle: null }

    // The round takes longer than `gracePeriodMs`, after which `force` checks the obstacle again.
    setTimeout(() => {
      replica.status = { ...replica.status, generation: 'another' }
      events.emit('quorum', {})
    }, 2_500)
  })

  const response = await force(replica as ForcedReplica, { missing: [2, 3], voters: [1] }, 60_000)

  equal(response.members, status.members)
})

for (const [situation, eventNames] of [
  ['no round has decided it', []],
  ['the transfer of its log has stalled', ['catching-up', 'no-quorum']],
] as const) {
  test(`an order is undecided, rather than rejected, if ${situation}`, async ({ survivor }) => {
    const obstacle = { reason: 'bootstrap', missing: [4] }
    const replica = createStub(survivor.status, (events) => {
      for (const name of eventNames) events.emit(name, { obstacle })
    })
    const order = { missing: [2, 3], voters: [1] }

    const error = await force(replica as ForcedReplica, order, 10).catch((error) => error)

    equal([error.status, error.code], [504, 'undecided'])
  })
}

test('an impossible order fails with the obstacle, no later than its deadline', async (context) => {
  const order = { missing: [2, 3], voters: [3] }
  for (const deadlineMs of [60_000, 100]) {
    const error = await tryForce(context, order, deadlineMs)
    equal([error?.status, error?.code], [409, 'no-voter'])
  }
})

test('a replica without Corosync rejects an order', async (context) => {
  context.network.crashNode(1)
  await waitUntil(() => context.survivor.status.members.length === 0)

  const error = await tryForce(context, { missing: [2, 3], voters: [1] })

  equal([error?.status, error?.code], [503, 'corosync-down'])
  match(error?.message ?? '', 'systemctl start corosync')
})

test.run()

const logTest = suite('quorum log')

logTest('each change is logged as one line that says what is missing and what to do', async () => {
  const nodes = [1, 2]
  const network = new MemoryNetwork({ nodes })
  const openVoter = (nodeid: number) =>
    openReplica({
      machine: counter,
      group: 'counter',
      transport: network.node(nodeid),
      voters: nodes,
      timeouts: { noQuorumMs: 120_000 },
    })

  const first = await openVoter(1)
  const lines: string[] = []
  const expected = [
    /^Nothing can be committed here: the group has not started, .* Start node 2, or restart it if it already runs$/,
    /^This node is part of a majority$/,
    /^Nothing can be committed here: node 2 is missing, or this node is cut off from it\. Check the status there/,
    /^This node is part of a majority/,
    /^This node has left its group, and tries to rejoin: ./,
  ]

  const untilLogged = async (count: number): Promise<void> => {
    await waitUntil(() => lines.length >= count)
    for (const [index, line] of lines.entries()) match(line, expected[index] ?? /^$/)
  }

  logQuorum(first, (line) => lines.push(line))
  await untilLogged(1)
  const second = await openVoter(2)
  await untilLogged(2)

  // A logger that starts late immediately logs the current state, and nothing after it is stopped.
  const lateLines: string[] = []
  const stopLate = logQuorum(first, (line) => lateLines.push(line))
  stopLate()

  network.partition([[1], [2]])
  await untilLogged(3)
  network.heal()
  await untilLogged(4)

  // The replica also reports `no-quorum`, but that logs no further line.
  const lost = first.once('no-quorum')
  first.admin.tune({ timeouts: { noQuorumMs: 100 } })
  network.crashNode(1)
  await untilLogged(5)
  await lost
  await Promise.all([first.close(), second.close()])
  await untilLogged(5)

  equal(lateLines, [lines[1]])
})

logTest.run()
