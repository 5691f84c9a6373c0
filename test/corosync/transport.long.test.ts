// Tests of the CPG transport on three real corosync nodes. test/smoke/transport-contract.ts has the tests
// that every transport must pass.

import { once } from 'node:events'
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import type { Member, View } from '@quorate/core'
import type { TransportEvent } from '@quorate/core/ports'
import { CorosyncCluster } from '@quorate/testkit'
import * as assert from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'
import { programArgs } from '../support/node-programs.ts'
import { Remote } from '../support/remote.ts'
import { hangLimitMs, waitUntil } from '../support/wait-until.ts'

/** A large message, as support/programs/message-streams.ts reports it. */
interface LargeMessage {
  readonly type: 'large'
  readonly stream: number
  readonly number: number
  readonly size: number
  readonly whole: boolean
}

type LoadEvent = Exclude<TransportEvent, { type: 'message' }> | LargeMessage
type Summary = { readonly delivered: number; readonly chain: string }

const test = clusterTest('transport on corosync')

/** A value for `reportedBytesMin` with which a client reports every message as a `LargeMessage`. */
const reportAll = 1

let cluster: CorosyncCluster

const views = (events: readonly LoadEvent[]): View[] => events.filter((event) => event.type === 'view')
const largeMessages = (events: readonly LoadEvent[]): LargeMessage[] =>
  events.filter((event) => event.type === 'large')
const streamMessages = (events: readonly LoadEvent[], wanted: number): LargeMessage[] =>
  largeMessages(events).filter(({ stream }) => stream === wanted)
const currentMemberCount = (events: readonly LoadEvent[]): number => views(events).at(-1)?.members.length ?? 0
const currentNodes = (events: readonly LoadEvent[]): string =>
  (views(events).at(-1)?.members ?? []).map(({ nodeid }) => nodeid).join()

/** Clients by node id. They run until a test kills them, and join one group after the other. */
const clients = new Map<number, Remote<LoadEvent>>()

async function idleClient(nodeid: number): Promise<Remote<LoadEvent>> {
  const existing = clients.get(nodeid)
  const remote = existing?.running
    ? existing
    : await Remote.start<LoadEvent>(cluster.node(nodeid), 'message-streams')
  clients.set(nodeid, remote)

  // Once the client responds, all events of its last group have arrived.
  await remote.call('ready')
  remote.events.length = 0
  return remote
}

/** Joins the group on each of these nodes, and waits until all members see each other. */
async function joinAll(
  group: string,
  nodeids: readonly number[],
  reportedBytesMin?: number,
): Promise<Remote<LoadEvent>[]> {
  const remotes = await Promise.all(nodeids.map(idleClient))
  for (const remote of remotes) await remote.call('join', group, reportedBytesMin)

  const hasAllMembers = (events: readonly LoadEvent[]): boolean =>
    currentMemberCount(events) === nodeids.length
  await Promise.all(remotes.map((remote) => remote.waitFor('a view of all nodes', hasAllMembers)))
  return remotes
}

async function killAll(remotes: readonly Remote<LoadEvent>[]): Promise<void> {
  await Promise.all(remotes.map((remote) => remote.kill()))
}

async function leaveAll(remotes: readonly Remote<LoadEvent>[]): Promise<void> {
  await Promise.all(remotes.map((remote) => remote.call('close')))
}

/** Sends messages as fast as they are accepted. Returns how many were sent. */
function streamUntilStopped(sender: Remote<LoadEvent>, stream: number, size: number): Promise<number> {
  const streamed = sender.call<number>('stream', stream, Number.MAX_SAFE_INTEGER, size)
  // Prevents an unhandled rejection if the test fails before it awaits the promise.
  streamed.catch(() => {})
  return streamed
}

/** Waits until all clients have delivered `count` messages. */
async function waitForSummaries(remotes: readonly Remote<LoadEvent>[], count: number): Promise<Summary[]> {
  for (const remote of remotes) {
    await waitUntil(async () => (await remote.call<Summary>('summary')).delivered >= count)
  }
  return Promise.all(remotes.map((remote) => remote.call<Summary>('summary')))
}

/** Waits for all `count` large messages of a stream, and checks that each came once and in order. */
async function assertStreamDelivered(
  member: Remote<LoadEvent>,
  stream: number,
  count: number,
): Promise<void> {
  const isComplete = (events: readonly LoadEvent[]): boolean => streamMessages(events, stream).length >= count
  await member.waitFor('the whole stream', isComplete)

  assert.equal(
    streamMessages(member.events, stream).map(({ number }) => number),
    Array.from({ length: count }, (_, number) => number),
  )
}

test.before(async () => {
  cluster = await CorosyncCluster.start({ nodes: 3 })
})

for (const [size, count] of [
  [64, 5000],
  [16_384, 500],
  [3_000_000, 4],
] as const) {
  test(`all nodes deliver in the same order while all of them send ${count} messages of ${size} bytes`, async () => {
    const remotes = await joinAll(`order-${size}`, [1, 2, 3])

    await Promise.all(remotes.map((remote, stream) => remote.call('stream', stream, count, size)))
    const [first, ...others] = await waitForSummaries(remotes, 3 * count)

    assert.is(first?.delivered, 3 * count)
    // A summary includes a hash over all delivered messages, in order.
    for (const other of others) assert.equal(other, first)

    await leaveAll(remotes)
  })
}

test('a message of 5 MB arrives whole', async () => {
  const remotes = await joinAll('five-megabytes', [1, 2, 3], reportAll)
  // The arguments of 'stream' are the stream's id, the number of messages, and their size.
  await remotes[0]?.call('stream', 9, 1, 5_000_000)

  for (const remote of remotes) {
    await remote.waitFor('the message', (events) => largeMessages(events).length === 1)
    assert.equal(largeMessages(remote.events), [
      { type: 'large', stream: 9, number: 0, size: 5_000_000, whole: true },
    ])
  }

  await leaveAll(remotes)
})

const hasMember = (view: View, { nodeid, pid }: Member): boolean =>
  view.members.some((member) => member.nodeid === nodeid && member.pid === pid)

/** Returns whether `member` was seen to join and has left. */
const hasJoinedAndLeft = (events: readonly LoadEvent[], member: Member): boolean =>
  views(events).some((view) => hasMember(view, member)) &&
  !views(events)
    .slice(-1)
    .some((view) => hasMember(view, member))

/** Returns the numbers of the large messages that `remote` delivered while `self` was a member. */
function deliveredWhile(remote: Remote<LoadEvent>, self: Member): number[] {
  const numbers: number[] = []
  let isMember = false
  for (const event of remote.events) {
    if (event.type === 'view') isMember = hasMember(event, self)
    if (event.type === 'large' && isMember) numbers.push(event.number)
  }

  return numbers
}

const joinerCount = 4

test('members that join during a stream receive all messages since their first view, and no damaged ones', async () => {
  const [sender, witness] = (await joinAll('joiners', [1, 2], reportAll)) as [
    Remote<LoadEvent>,
    Remote<LoadEvent>,
  ]

  for (let stream = 0; stream < joinerCount; stream++) {
    const joiner = await Remote.start<LoadEvent>(cluster.node(3), 'message-streams')

    // The witness falls behind during a stream. Each joiner gets a new stream, so that the witness can catch
    // up before the next joiner starts.
    const streamed = streamUntilStopped(sender, stream, 3_000_000)
    await witness.waitFor('the stream', (events) => streamMessages(events, stream).length > 0)
    const self = await joiner.call<Member>('join', 'joiners', reportAll)
    await joiner.waitFor('three messages', (events) => largeMessages(events).length >= 3)

    await joiner.call('close')
    await sender.call('stop')
    for (const member of [sender, witness]) await assertStreamDelivered(member, stream, await streamed)
    await witness.waitFor('the joiner to leave', (events) => hasJoinedAndLeft(events, self))

    const received = largeMessages(joiner.events)
    assert.ok(
      received.every(({ whole }) => whole),
      'a joiner saw a damaged message',
    )

    const numbers = received.map(({ number }) => number)
    const expected = deliveredWhile(witness, self)
    // The last messages may be missing, because they were ordered while the joiner was closing.
    assert.equal(numbers, expected.slice(0, numbers.length), `joiner of stream ${stream}`)

    await joiner.kill()
  }

  await leaveAll([sender, witness])
})

test('if a sender is killed while it sends a large message, the other members deliver no part of it', async () => {
  const remotes = await joinAll('killed-sender', [1, 2, 3], reportAll)
  const [sender, ...others] = remotes as [Remote<LoadEvent>, Remote<LoadEvent>, Remote<LoadEvent>]

  sender.call('stream', 1, 1000, 5_000_000).catch(() => {})
  await others[0].waitFor('some messages', (events) => largeMessages(events).length >= 3)
  await sender.kill()
  for (const other of others) {
    await other.waitFor('the sender to leave', (events) => currentMemberCount(events) === 2)
  }

  await others[0].call('stream', 2, 3, 2_000_000)
  for (const other of others) {
    await other.waitFor('the messages of the next sender', (events) => streamMessages(events, 2).length === 3)
    assert.ok(largeMessages(other.events).every(({ whole }) => whole))
  }

  assert.equal(largeMessages(others[0].events), largeMessages(others[1].events))

  await leaveAll(others)
})

test('the remaining members deliver large messages once and in order while the membership changes', async () => {
  const [sender, witness] = (await joinAll('changes', [1, 2], reportAll)) as [
    Remote<LoadEvent>,
    Remote<LoadEvent>,
  ]
  const streamed = streamUntilStopped(sender, 1, 4_000_000)

  await cluster.partition([[1, 2], [3]])
  await cluster.waitForRing([1, 2])
  await cluster.heal()
  await cluster.waitForRing([1, 2, 3])
  await sender.call('stop')

  for (const member of [sender, witness]) {
    await assertStreamDelivered(member, 1, await streamed)
    assert.ok(largeMessages(member.events).every(({ whole }) => whole))
  }

  await leaveAll([sender, witness])
})

test('a daemon that was paused until it was expelled returns to the view of all three nodes', async () => {
  const remotes = await joinAll('paused', [1, 2, 3])
  const paused = cluster.node(3).daemon

  await paused.kill('SIGSTOP')
  for (const remote of remotes.slice(0, 2)) {
    await remote.waitFor('node 3 to leave', (events) => currentNodes(events) === '1,2')
  }

  await paused.kill('SIGCONT')

  for (const remote of remotes) {
    const hasRejoined = (events: readonly LoadEvent[]): boolean =>
      currentNodes(events) === '1,2,3' && views(events).at(-1)?.cause === 'ring'
    await remote.waitFor('a view of all three nodes', hasRejoined)
  }

  // Corosync may form the ring again right away.
  await waitUntil(() => {
    const [first, ...others] = remotes.map((remote) => views(remote.events).at(-1)?.ring)
    return others.every((ring) => isDeepStrictEqual(ring, first))
  }, 'all members have the same ring')

  await Promise.all(remotes.map((remote, stream) => remote.call('stream', stream, 100, 64)))
  for (const remote of remotes) {
    await waitUntil(async () => (await remote.call<Summary>('summary')).delivered >= 300)
  }

  await leaveAll(remotes)
})

test('transferring the memory of one message does not change others that arrived with it', async () => {
  const [member] = (await joinAll('transfer', [1], reportAll)) as [Remote<LoadEvent>]

  await member.call('transferAll')
  await member.call('stream', 1, 8, 1500)
  await member.waitFor('all messages', (events) => largeMessages(events).length === 8)

  assert.ok(largeMessages(member.events).every(({ whole, size }) => whole && size === 1500))

  await leaveAll([member])
})

test('messages that were accepted are delivered even if the sender closes while the ring is broken', async () => {
  const [sender] = (await joinAll('closing', [1])) as [Remote<LoadEvent>]
  const witness = await Remote.start<LoadEvent>(cluster.node(1), 'message-streams')
  await witness.call('join', 'closing')
  const streamed = streamUntilStopped(sender, 1, 100_000)

  await cluster.partition([[1, 2], [3]])
  await sleep(200)
  const before = await witness.call<Summary>('summary')

  await sender.call('stop')
  const count = await streamed
  await sender.call('close')
  await witness.waitFor('the sender to leave', (events) => currentMemberCount(events) === 1)
  const after = await witness.call<Summary>('summary')

  assert.ok(before.delivered < count, 'all was delivered before the close')
  assert.is(after.delivered, count)

  await cluster.heal()
  await cluster.waitForRing([1, 2, 3])
  await witness.kill()
})

test('a member that sends as fast as possible still receives its own messages', async () => {
  const [sender] = (await joinAll('greedy', [1])) as [Remote<LoadEvent>]
  const streamed = streamUntilStopped(sender, 1, 16)

  await waitForSummaries([sender], 20_000)
  await sender.call('stop')
  await waitForSummaries([sender], await streamed)

  await leaveAll([sender])
})

for (const size of [16, 20_000_000]) {
  test(`a daemon that hangs does not block a member that sends messages of ${size} bytes`, async () => {
    const remotes = await joinAll(`hanging-${size}`, [1, 2, 3])
    const [sender] = remotes as [Remote<LoadEvent>]
    const streamed = streamUntilStopped(sender, 1, size)

    await cluster.node(1).daemon.kill('SIGSTOP')
    await sleep(500)
    const response = await Promise.race([
      sender.call<Summary>('summary'),
      sleep(hangLimitMs, undefined, { ref: false }),
    ])
    await cluster.node(1).daemon.kill('SIGCONT')

    assert.ok(response, 'the sender hangs')

    await sender.call('stop')
    const count = await streamed
    await waitUntil(async () => (await sender.call<Summary>('summary')).delivered >= count)
    await cluster.waitForRing([1, 2, 3])
    await leaveAll(remotes)
  })
}

test("if a sender's daemon dies, the sender loses its membership without an uncaught error", async () => {
  const sender = await Remote.start<LoadEvent>(cluster.node(1), 'message-streams')
  await sender.call('join', 'dying')
  void streamUntilStopped(sender, 1, 16)

  for (let deaths = 1; deaths <= 5; deaths++) {
    await cluster.node(1).daemon.kill('SIGKILL')
    const count = (events: readonly LoadEvent[], type: 'down' | 'up'): number =>
      events.filter((event) => event.type === type).length
    await sender.waitFor('the end of the membership', (events) => count(events, 'down') === deaths)

    await cluster.node(1).daemon.start()
    await sender.waitFor('a new membership', (events) => count(events, 'up') === deaths)
  }

  assert.is(sender.stderr, '')

  await cluster.waitForRing([1, 2, 3])
  await sender.kill()
})

for (const [titleSuffix, hangs] of [
  ['', false],
  [', even if its daemon hangs', true],
] as const) {
  test(`closing takes bounded time, and the process then exits${titleSuffix}`, async () => {
    const stdio = ['pipe', 'pipe', 'inherit'] as const
    const child = cluster.node(1).spawn(process.execPath, programArgs('short-lived'), { stdio: [...stdio] })
    const lines = createInterface({ input: child.stdout as Readable })

    assert.equal(await once(lines, 'line', { signal: AbortSignal.timeout(hangLimitMs) }), ['joined once'])

    if (hangs) await cluster.node(1).daemon.kill('SIGSTOP')
    const exit = once(child, 'exit', { signal: AbortSignal.timeout(hangLimitMs) })
    child.stdin?.end()

    try {
      // The daemon resumes only after the exit, so a close that waited for the daemon would hang.
      assert.equal(await exit, [0, null])
    } finally {
      if (hangs) await cluster.node(1).daemon.kill('SIGCONT')
    }

    await cluster.waitForRing([1, 2, 3])
  })
}

test('joining a group twice or without a daemon fails with the reason', async () => {
  const first = await Remote.start<LoadEvent>(cluster.node(1), 'message-streams')
  await first.call('join', 'twice')
  await first.call('join', 'twice').then(
    () => assert.unreachable('joined twice'),
    (error) => assert.is(error.code, 'CS_ERR_EXIST'),
  )

  await cluster.node(1).daemon.kill('SIGKILL')
  const second = await Remote.start<LoadEvent>(cluster.node(1), 'message-streams')
  await second.call('join', 'no-daemon').then(
    () => assert.unreachable('joined without a daemon'),
    (error) => {
      assert.is(error.code, 'CS_ERR_LIBRARY')
      assert.match(error.message, /Is corosync running/)
    },
  )

  await killAll([first, second])
})

test.after(() => cluster?.close())

test.run()
