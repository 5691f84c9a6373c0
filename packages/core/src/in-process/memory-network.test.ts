// Behaviour that the `Transport` interface permits, shown on the in-memory network
// (docs/internals/corosync.md, "What is not promised").
//
// The members `a`, `b` and `c` run on nodes 1, 2 and 3. In the expected events, 'members [1,2]' is a view
// caused by a membership change, 'ring [1,2]' is a view caused by a new ring, and messages appear as text.

import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { QuorateError } from '../errors.ts'
import type { Channel, TransportEvent } from '../ports/transport.ts'
import {
  allEvents,
  joinAll,
  joinLogged,
  type LoggedMember,
  manualNetwork,
  orderedEvents,
} from './manual-network.test-support.ts'
import { MemoryNetwork, type MemoryNetworkOptions } from './memory-network.ts'

type ThreeMembers = [LoggedMember, LoggedMember, LoggedMember]

async function createThreeMembers(options = {}): Promise<[MemoryNetwork, ...ThreeMembers]> {
  const network = manualNetwork([1, 2, 3], options)
  return [network, ...((await joinAll(network, [1, 2, 3])) as ThreeMembers)]
}

test('every node knows the ids of all configured nodes, including nodes that are down', async () => {
  const network = manualNetwork([3, 1, 2])

  network.crashNode(1)

  assert.equal(await network.node(3).configuredNodes?.(), [1, 2, 3])
  assert.is(await network.node(3).nodeid(), 3)
})

test('a message that has reached no other node is delivered only to its sender, before the next view', async () => {
  const [network, a, b, c] = await createThreeMembers()

  network.withhold(2)
  network.withhold(3)
  a.say('lost')
  network.drain()
  network.partition([[1], [2, 3]])
  network.drain()

  assert.equal(orderedEvents(a), ['lost', 'members [1]', 'ring [1]'])
  for (const member of [b, c]) assert.equal(orderedEvents(member), ['members [2,3]', 'ring [2,3]'])
})

test('nodes that move to a new ring together exchange the messages that one of them received', async () => {
  const [network, a, b, c] = await createThreeMembers()

  network.withhold(3)
  a.say('seen by 2')
  network.drain()
  network.partition([[1], [2, 3]])
  network.drain()

  for (const member of [b, c]) {
    assert.equal(orderedEvents(member), ['seen by 2', 'members [2,3]', 'ring [2,3]'])
  }
})

// A gap is a message that a node lacks, although it has later ones.

test('after a gap, a received message is delivered if its sender moves to the same new ring', async () => {
  const [network, a, b, c] = await createThreeMembers()

  network.withhold(2, [1])
  network.withhold(3, [1])
  a.say('the gap')
  network.drain()
  b.say('after the gap')
  network.drain()
  assert.equal(orderedEvents(a), ['the gap', 'after the gap'])
  assert.equal(orderedEvents(c), [], 'nothing is delivered after the gap while the ring lasts')

  network.partition([[1], [2, 3]])
  network.drain()
  for (const member of [b, c]) {
    assert.equal(orderedEvents(member), ['after the gap', 'members [2,3]', 'ring [2,3]'])
  }
})

test('after a gap, a received message is not delivered if its sender moves to another ring', async () => {
  const [network, a, b, c] = await createThreeMembers()

  network.withhold(2, [1])
  network.withhold(3, [1])
  a.say('the gap')
  network.drain()
  network.release(2)
  network.withhold(2, [1])
  c.say('from 3, after the gap')
  network.drain()
  network.partition([[1], [2], [3]])
  network.drain()

  assert.equal(orderedEvents(a), ['the gap', 'from 3, after the gap', 'members [1]', 'ring [1]'])
  assert.equal(orderedEvents(b), ['members [2]', 'ring [2]'])
  assert.equal(orderedEvents(c), ['from 3, after the gap', 'members [3]', 'ring [3]'])
})

test('a message is lost if the only node that had it has left the ring', async () => {
  const [network, a, b] = await createThreeMembers()

  network.withhold(2)
  network.withhold(3)
  a.say('gone with 1')
  network.drain()
  network.reform([1])
  network.release(2)
  network.drain()

  assert.equal(orderedEvents(a), ['gone with 1', 'members [1]', 'ring [1]'])
  assert.equal(orderedEvents(b), [], 'node 2 has not noticed that node 1 is gone')
})

test('a ring change cancels `withhold`', async () => {
  const [network, a, b] = await createThreeMembers()

  network.withhold(2)
  network.reform([1, 2, 3])
  a.say('heard')
  network.drain()

  assert.equal(orderedEvents(b), ['ring [1,2,3]', 'heard'])
})

test('messages that a dying daemon had queued are lost and take no room in the new queue', async () => {
  const [network, , b] = await createThreeMembers({ queueMessagesMax: 1 })

  b.say('gone')
  network.crashNode(2)
  network.restartNode(2)
  network.drain()
  assert.ok(b.say('accepted'))

  network.drain()
  assert.equal(orderedEvents(b), ['down', 'up', 'members [1,2,3]', 'accepted'])
})

test('a message that is accepted in one view can be ordered and delivered in the next', async () => {
  const [network, a, b] = await createThreeMembers()

  a.say('accepted before the partition')
  network.partition([[1, 2], [3]])
  network.drain()

  for (const member of [a, b]) {
    assert.equal(orderedEvents(member), ['members [1,2]', 'ring [1,2]', 'accepted before the partition'])
  }
})

test('at a merge, the first messages that a sender has queued do not reach nodes from other rings', async () => {
  const [network, a, b, c] = await createThreeMembers({ mergeLoss: 2 })

  network.partition([[1], [2, 3]])
  network.drain()
  for (const text of ['first', 'second', 'third']) c.say(text)
  network.heal()
  c.say('fourth')
  network.drain()

  assert.equal(orderedEvents(a).slice(-2), ['third', 'fourth'])
  assert.not(orderedEvents(a).includes('second'))
  for (const member of [b, c]) {
    assert.equal(orderedEvents(member).slice(-4), ['first', 'second', 'third', 'fourth'])
  }
})

test("a new ring of the same members causes one view, with cause 'ring'", async () => {
  const [network, a, b, c] = await createThreeMembers()

  network.reform([1, 2, 3])
  network.drain()

  for (const member of [a, b, c]) assert.equal(orderedEvents(member), ['ring [1,2,3]'])
})

// In the sync of a new ring, its nodes agree on the members of each group. If the ring breaks before they
// have agreed, the sync is aborted.

test('members do not notice a partition if the syncs of both sides and the first sync after the merge are aborted', async () => {
  const [network, a, b] = await createThreeMembers()

  network.withhold(2)
  network.withhold(3)
  a.say('missed by 2 and 3')
  network.drain()
  network.reform([1], { aborted: true })
  network.reform([2, 3], { aborted: true })
  network.reform([1, 2, 3], { aborted: true })
  network.reform([1, 2, 3])
  network.drain()

  assert.equal(orderedEvents(a), ['missed by 2 and 3', 'ring [1,2,3]'])
  assert.equal(orderedEvents(b), ['ring [1,2,3]'])
})

test('members notice a partition if the merged ring completes its sync, even if neither side did', async () => {
  const [network, a] = await createThreeMembers()

  network.reform([1], { aborted: true })
  network.reform([2, 3], { aborted: true })
  network.reform([1, 2, 3])
  network.drain()

  assert.equal(orderedEvents(a), ['members [1]', 'members [1,2,3]', 'ring [1,2,3]'])
})

// Quorum

test("a quorum notification that comes after its ring's view is a separate event", async () => {
  const [network, a] = await createThreeMembers({ quorum: 'after' })

  network.partition([[1], [2, 3]])
  network.drain()
  assert.equal(allEvents(a), ['members [1]', 'ring [1]', 'quorum false'])

  const [membershipView, ringView, quorumEvent] = a.events
  assert.equal(
    membershipView?.type === 'view' && membershipView.quorate,
    null,
    'quorum is unknown while the ring changes',
  )
  assert.equal(ringView?.type === 'view' && ringView.quorate, null)
  assert.equal(quorumEvent?.type === 'quorum' && quorumEvent.ring, ringView?.type === 'view' && ringView.ring)
})

test("a quorum notification that comes before its ring's view becomes part of that view", async () => {
  const [network, a] = await createThreeMembers({ quorum: 'before' })

  network.partition([[1], [2, 3]])
  network.drain()

  assert.equal(allEvents(a), ['members [1]', 'ring [1]'])
  assert.equal(
    a.events.map((event) => event.type === 'view' && event.quorate),
    [null, false],
  )
})

test('a ring is quorate if it has the majority of the configured votes', async () => {
  const [network, a, b] = await createThreeMembers({ votes: { 1: 3 }, quorum: 'after' })

  network.partition([[1], [2, 3]])
  network.drain()

  assert.ok(allEvents(a).includes('quorum true'))
  assert.ok(allEvents(b).includes('quorum false'))
})

test('a ring with half of the votes is not quorate', async () => {
  const network = manualNetwork([1, 2], { quorum: 'after' })
  const [a] = await joinAll(network, [1, 2])

  network.partition([[1], [2]])
  network.drain()

  assert.ok(a !== undefined && allEvents(a).includes('quorum false'))
})

// Daemon crashes

test('ring ids never repeat, even if a node restarts alone', async () => {
  const network = manualNetwork([1])
  const [a] = await joinAll(network, [1])
  assert.ok(a !== undefined)

  for (let round = 0; round < 3; round++) {
    network.crashNode(1)
    network.restartNode(1)
    network.drain()
  }

  const rings = a.events.flatMap((event) => (event.type === 'view' ? [event.ring.seq] : []))
  assert.is(new Set(rings).size, rings.length)
})

test('unread events are lost when the daemon dies, but a lost `drain` event is sent again', async () => {
  const [network, , b] = await createThreeMembers({ queueMessagesMax: 1 })

  b.say('never heard')
  assert.is(b.say('refused'), false)

  network.step()
  assert.equal(b.events, [], 'its own message and the drain are in flight')

  network.crashNode(2)
  network.restartNode(2)
  network.drain()
  assert.equal(orderedEvents(b), ['down', 'up', 'members [1,2,3]', 'drain'])
})

test('`join` fails if the daemon is down or dies during the join', async () => {
  const network = manualNetwork([1, 2])
  const joining = network.node(1).join('group', () => {})
  network.crashNode(1)

  for (const attempt of [joining, network.node(1).join('group', () => {})]) {
    const message = await attempt.then(
      () => 'joined',
      ({ message }: Error) => message,
    )
    assert.match(message, /daemon of node 1/)
  }
})

test('a process that closes its channel while it rejoins the group does not remain a member', async () => {
  const [network, a, b] = await createThreeMembers()

  network.crashNode(2)
  network.restartNode(2)
  await b.channel.close()
  network.drain()

  const last = a.events.findLast((event) => event.type === 'view')
  assert.equal(last?.type === 'view' && last.members.map(({ nodeid }) => nodeid), [1, 3])
})

// Listeners and processes

test('a listener is not called while its process calls the channel or handles another event', async () => {
  const network = manualNetwork([1])
  const trace: string[] = []
  let channel: Channel | undefined
  const listener = (event: TransportEvent) => {
    trace.push(`begin ${event.type}`)
    if (event.type === 'view') channel?.send(Uint8Array.of(1))
    network.drain()
    trace.push(`end ${event.type}`)
  }

  const joining = network.node(1).join('group', listener)
  network.drain()
  channel = await joining
  assert.equal(trace, [], 'no event before the join is fulfilled')

  network.drain()
  assert.equal(trace, ['begin view', 'end view', 'begin message', 'end message'])
})

test('a listener that closes its channel receives nothing more, not even events that have arrived', async () => {
  const network = manualNetwork([1])
  const seen: string[] = []
  const joining = network.node(1).join('group', ({ type }) => {
    seen.push(type)
    if (type === 'message') void channel.close()
  })

  network.drain()
  const channel = await joining
  for (const byte of [1, 2, 3]) channel.send(Uint8Array.of(byte))
  network.drain()

  assert.equal(seen, ['view', 'message'])
})

test('each receiver gets its own copy of a message', async () => {
  const [network, a, b, c] = await createThreeMembers()
  const bytes = Buffer.from('mine')

  a.channel.send(bytes)
  bytes.fill(0)
  network.drain()

  const received = [a, b, c].map(({ events }) => events.find((event) => event.type === 'message')?.bytes)
  received[0]?.fill(1)
  assert.equal(Buffer.from(received[1] ?? []).toString(), 'mine')

  received[1]?.fill(2)
  assert.equal(Buffer.from(received[2] ?? []).toString(), 'mine')
  assert.is(new Set(received.map((copy) => copy?.buffer)).size, 3, 'no memory is shared')
})

test('an error that a listener throws becomes an uncaught exception, and the events continue', async () => {
  const network = new MemoryNetwork({ nodes: [1] })
  const thrown = new Promise((resolve) => process.once('uncaughtException', resolve))
  const seen: string[] = []
  const channel = await network.node(1).join('group', (event) => {
    seen.push(event.type)
    if (event.type === 'view') throw new Error('the listener is broken')
  })

  channel.send(Uint8Array.of(1))

  assert.match(String(await thrown), /the listener is broken/)

  await waitUntil(() => seen.includes('message'))
})

test('each process of a node is a separate member', async () => {
  const network = manualNetwork([1])
  const first = await joinLogged(network, 1)
  const second = await joinLogged(network, 1)
  assert.not.equal(first.self, second.self)

  second.say('hello')
  network.drain()
  assert.equal(orderedEvents(first), ['members [1]', 'members [1,1]', 'hello'])
})

function assertBadOption(call: () => unknown, message: RegExp): void {
  assert.throws(
    call,
    ({ code, message: actual }: QuorateError) => code === 'BadOption' && message.test(actual),
  )
}

test('after `killProcess`, the code of the process still runs, but can send nothing', async () => {
  const [network, a, b] = await createThreeMembers()

  network.killProcess(a.channel.self)
  assert.is(a.channel.send(new Uint8Array(1)), false)

  network.drain()
  assert.equal(orderedEvents(b), ['members [2,3]'])
})

// Invalid calls and options

test('an invalid call throws an error that says what is wrong', () => {
  const network = manualNetwork([1, 2, 3])

  assertBadOption(
    () => network.partition([[1], [2]]),
    /contain each of the nodes 1,2,3 once \(got \[ \[ 1 \], \[ 2 \] \]\)/,
  )
  assertBadOption(
    () => network.partition([1, 2, 3] as never),
    /must be lists of node ids .*\(got \[ 1, 2, 3 \]\)/,
  )
  assertBadOption(() => network.partition(undefined as never), /\(got undefined\)/)
  assertBadOption(() => network.node(4), /no node 4\. This network has the nodes 1,2,3/)

  network.crashNode(2)
  assertBadOption(() => network.reform([1, 2]), /Node 2 is down/)
  assertBadOption(() => network.reform([]), /reform: the list of nodes is empty/)
  assertBadOption(() => network.reform([1, 1]), /reform: the list of nodes contains node 1 twice/)
  assertBadOption(() => network.withhold(1, [4]), /no node 4/)
  assertBadOption(() => network.killProcess({ nodeid: 1, pid: 9 }), /no process 9/)
})

// biome-ignore lint/suspicious/noExplicitAny: callers without types can pass anything.
type UntypedOptions = { readonly [Name in keyof MemoryNetworkOptions]?: any }

const invalidOptions: readonly [description: string, options: UntypedOptions, message: RegExp][] = [
  ['a duplicate node', { nodes: [1, 1] }, /MemoryNetwork: nodes contains node 1 twice: list it once/],
  [
    'a number instead of a list of nodes',
    { nodes: 3 },
    /nodes is 3: give a list of node ids, such as \[1, 2, 3\]/,
  ],
  ['an empty list of nodes', { nodes: [] }, /nodes is empty/],
  ['a node id of 0', { nodes: [0] }, /nodes has the invalid node id 0: a node id is a whole number/],
  ['a misspelt option', { node: [1] } as UntypedOptions, /there is no option node. Did you mean nodes/],
  [
    'an unknown schedule',
    { schedule: 'random' },
    /schedule must be 'automatic' or 'manual' \(got 'random'\)/,
  ],
  ['an unknown value of `quorum`', { quorum: 2 }, /quorum must be 'before' or 'after' \(got 2\)/],
  ['a `choose` that is not a function', { choose: 1 }, /choose must be a function/],
  [
    'a queue without room',
    { queueMessagesMax: 0 },
    /queueMessagesMax must be an integer of at least 1 \(got 0\)/,
  ],
  [
    'a size given as a string',
    { messageBytesMax: '1MB' },
    /messageBytesMax must be an integer .*\(got '1MB'\)/,
  ],
  ['a negative `mergeLoss`', { mergeLoss: -1 }, /mergeLoss must be an integer of at least 0 \(got -1\)/],
  ['votes that are not numbers', { votes: { 1: 'two' } }, /votes\[1\] must be an integer .*\(got 'two'\)/],
  ['votes that are not an object', { votes: 3 }, /votes must be an object .*\(got 3\)/],
]

function captureConstructorError(options: unknown): QuorateError {
  try {
    new MemoryNetwork(options as MemoryNetworkOptions)
  } catch (error) {
    return error as QuorateError
  }
  throw new Error('MemoryNetwork accepts these options')
}

for (const [description, options, message] of invalidOptions) {
  test(`MemoryNetwork rejects ${description}`, () => {
    const error = captureConstructorError({ nodes: [1], ...options })

    assert.instance(error, QuorateError)
    assert.is(error.code, 'BadOption')
    assert.match(error.message, message)
  })
}

test('the error about missing options shows an example', () => {
  assert.match(
    captureConstructorError(undefined).message,
    /options are missing; give at least \{ nodes: \[1\] \}/,
  )
})

test('an option that is `undefined` gets its default', () => {
  const network = new MemoryNetwork({ nodes: [1], mergeLoss: undefined } as never)
  assert.instance(network, MemoryNetwork)
})

test.run()
