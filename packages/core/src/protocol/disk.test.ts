// Tests a replica whose disk is slower than the group (R9.6). If too many writes wait for the disk, the
// replica leaves its epoch or gives up joining. Once all of them are stored, it returns in a new round.

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { defaultReplicaTimeouts } from '../model/limits-and-timeouts.ts'
import { encodeBody } from '../wire/entry-bytes.ts'
import { assertAllHave, Ensemble, withNode3Behind } from './ensemble.test-support.ts'

const test = suite('slow disk')

const limits = { backlogEntriesMax: 20, retainedEntriesMax: 10, chunkBytesMax: 200 }
const words = Array.from({ length: 200 }, (_, i) => `w${i}`)

/** Three voters. The disk of node 3 hangs while the others commit all words, one by one. */
function withHungDisk(): Ensemble {
  const ensemble = Ensemble.running({ voters: [1, 2, 3], limits }, 1, 2, 3)
  ensemble.actor(3).slow = true
  for (const word of words) {
    ensemble.submit(1, word)
    ensemble.deliver()
  }

  return ensemble
}

function recover(ensemble: Ensemble): void {
  ensemble.actor(3).slow = false
  ensemble.sync(3)
  ensemble.pass(100)
}

function assertUpToDate(ensemble: Ensemble): void {
  assert.ok(ensemble.actor(3).state.active)
  assert.is(ensemble.words(3), words.join(' '))
}

const countRounds = (ensemble: Ensemble): number =>
  ensemble.takeTranscript().filter((line) => line.includes('prepare')).length

test('the entry backlog of a hung disk stays bounded while the other replicas commit', () => {
  const ensemble = withHungDisk()

  const { log, disk, active } = ensemble.actor(3).state
  const { writes } = disk

  assert.is(ensemble.words(1), words.join(' '))
  assert.not(active)
  assert.ok(writes.length <= limits.backlogEntriesMax + 2, `${writes.length} writes`)
  assert.ok(log.last - log.start <= limits.backlogEntriesMax + limits.retainedEntriesMax + 2)
})

test('the byte backlog of a hung disk stays bounded', () => {
  const byteLimits = { backlogBytesMax: 1000 }
  const ensemble = Ensemble.running({ voters: [1, 2, 3], limits: byteLimits }, 1, 2, 3)

  ensemble.actor(3).slow = true
  for (let i = 0; i < 20; i++) {
    ensemble.submit(1, 'w'.repeat(200))
    ensemble.deliver()
  }

  assert.not(ensemble.actor(3).state.active)
})

test('a joiner gives up when too many chunks of a snapshot wait for its disk, and later resumes the snapshot', () => {
  const ensemble = withNode3Behind({
    retainedEntriesMax: 2,
    chunkBytesMax: 60,
    chunksInFlightMax: 4,
    backlogBytesMax: 100,
  })

  ensemble.view([1, 2, 3])
  ensemble.deliverUntil(({ type }) => type === 'fetch')
  ensemble.actor(3).slow = true
  ensemble.pass(500)
  const { state } = ensemble.actor(3)
  assert.is(state.joiner, null)
  // The second chunk of 60 bytes exceeded `backlogBytesMax`.
  assert.equal([state.disk.backlog, state.partial?.bytes], [{ entries: 0, bytes: 120 }, 120])

  ensemble.takeTranscript()
  recover(ensemble)
  assert.not(ensemble.takeTranscript().some((line) => line.endsWith('bytes from 0')))
  assertAllHave(ensemble, 'a b c d e f g h')
})

test('a joiner whose disk lags requests no chunks and starts no rounds', () => {
  const ensemble = withNode3Behind({
    retainedEntriesMax: 2,
    chunkBytesMax: 60,
    chunksInFlightMax: 1,
    backlogBytesMax: 200,
  })

  ensemble.view([1, 2, 3])
  ensemble.deliverUntil(({ type }) => type === 'fetch')

  const actor = ensemble.actor(3)
  actor.slow = true
  ensemble.takeTranscript()
  ensemble.pass(20_000)
  // The joiner pauses after two chunks, which fill more than half of `backlogBytesMax`.
  assert.is(actor.state.partial?.bytes, 120)
  assert.is(countRounds(ensemble), 0)

  // Storing all writes but the last makes room for one more chunk.
  ensemble.sync(3, actor.waiting.length - 1)
  ensemble.pass(10)
  assert.is(actor.state.partial?.bytes, 180)

  recover(ensemble)
  assert.is(countRounds(ensemble), 0)
  assertAllHave(ensemble, 'a b c d e f g h')
})

test('a joiner whose disk lags requests no chunks, even if its queue overflows', () => {
  const ensemble = withNode3Behind({
    retainedEntriesMax: 2,
    chunkBytesMax: 60,
    chunksInFlightMax: 1,
    backlogBytesMax: 200,
    queuedBytesMax: 100,
  })

  ensemble.view([1, 2, 3])
  ensemble.deliverUntil(({ type }) => type === 'fetch')
  ensemble.actor(3).slow = true
  ensemble.deliver()
  const { state } = ensemble.actor(3)
  assert.ok(state.joiner?.waitsForDisk)

  ensemble.takeTranscript()
  for (const word of 'ijklmnop') {
    ensemble.submit(1, word)
    ensemble.deliver()
  }

  assert.ok(state.joiner?.overflowed)
  assert.not(ensemble.takeTranscript().some((line) => line.startsWith('3: fetch')))

  recover(ensemble)
  assertAllHave(ensemble, 'a b c d e f g h i j k l m n o p')
})

test('a joiner whose disk lags does not ask again for chunks that are late', () => {
  const ensemble = withNode3Behind({ retainedEntriesMax: 2, chunkBytesMax: 60, backlogBytesMax: 200 })

  ensemble.view([1, 2, 3])
  ensemble.deliverUntil(({ type }) => type === 'fetch')
  ensemble.actor(3).slow = true
  const { state } = ensemble.actor(3)
  ensemble.lose = (to, _, { type }) => to === 3 && type === 'snapshot' && state.partial?.bytes === 120
  ensemble.deliver()

  ensemble.takeTranscript()
  ensemble.pass(1000)
  assert.not(ensemble.takeTranscript().some((line) => line.startsWith('3: fetch')))

  ensemble.lose = () => false
  recover(ensemble)
  assertAllHave(ensemble, 'a b c d e f g h')
})

test('a joiner with a slow disk can receive a snapshot larger than its backlog limit, even if the donor soon drops unused snapshots', () => {
  const ensemble = withNode3Behind(
    { retainedEntriesMax: 2, chunkBytesMax: 20, chunksInFlightMax: 1, backlogBytesMax: 100 },
    undefined,
    { snapshotIdleMs: 100 },
  )

  ensemble.view([1, 2, 3])
  ensemble.deliverUntil(({ type }) => type === 'fetch')
  const actor = ensemble.actor(3)
  actor.slow = true
  const isRestored = (): boolean => actor.notices.some(({ notice }) => notice === 'restored')

  for (let i = 0; i < 60 && !isRestored(); i++) {
    ensemble.submit(1, 'i')
    ensemble.pass(50)
    ensemble.sync(3, 1)
  }

  assert.ok(isRestored())
  assert.is(ensemble.takeTranscript().filter((line) => line.endsWith('bytes from 0')).length, 1)

  recover(ensemble)
  assert.is(ensemble.words(3), ensemble.words(1))
})

test('a slow disk is reported once', () => {
  const { notices } = withHungDisk().actor(3)

  const reports = notices.filter(({ notice }) => notice === 'slow-disk')

  assert.equal(
    reports.map((notice) => 'entries' in notice && notice.entries),
    [limits.backlogEntriesMax + 1],
  )
})

test('a replica requests no round while its disk hangs', () => {
  const ensemble = withHungDisk()

  ensemble.takeTranscript()
  ensemble.pass(20_000)

  assert.is(countRounds(ensemble), 0)
  assert.ok(ensemble.actor(1).state.active)
})

test('a replica rejoins in a single round once its disk has caught up', () => {
  const ensemble = withHungDisk()

  ensemble.takeTranscript()
  recover(ensemble)

  assert.is(countRounds(ensemble), 1)
  assertUpToDate(ensemble)
})

test('a replica rejoins only after all of its writes are stored', () => {
  const ensemble = withHungDisk()

  ensemble.takeTranscript()
  ensemble.sync(3, 10)
  assert.equal(ensemble.takeTranscript(), [])

  recover(ensemble)
  assertUpToDate(ensemble)
})

test('a replica whose PROMISE waits for its disk sends no REFUSE, because the late PROMISE causes another round anyway', () => {
  const ensemble = withHungDisk()
  const { group, voters, commit, promised } = ensemble.actor(2).state
  const refusal = { ballot: promised, promised, reason: 'lost', group, voters, commit } as const

  ensemble.inject(1, 2, { type: 'refuse', ...refusal })
  ensemble.pass(5000)
  assert.is(countRounds(ensemble), 1)

  recover(ensemble)
  assert.not(ensemble.takeTranscript().some((line) => line.endsWith('room')))
  assertUpToDate(ensemble)
})

test('without a view, a replica whose disk has caught up requests no round', () => {
  const ensemble = withHungDisk()

  ensemble.input(3, { type: 'down' })
  ensemble.takeTranscript()
  ensemble.sync(3)

  assert.equal(ensemble.takeTranscript(), [])
})

test('a replica that requests a round gives the coordinator the full takeover timeout', () => {
  const ensemble = withHungDisk()

  ensemble.pass(20_000)
  ensemble.sync(3)

  // The takeover timeout is at least five collection timeouts.
  assert.ok(ensemble.actor(3).engine.deadlineMs > ensemble.now + 4 * defaultReplicaTimeouts.collectionMs)
})

test('a replica whose disk has caught up coordinates a round itself if the coordinator is dead', () => {
  const ensemble = withHungDisk()

  ensemble.actor(1).hung = true
  recover(ensemble)
  ensemble.pass(1000)

  assertUpToDate(ensemble)
  assert.ok(ensemble.actor(2).state.active)
})

test('a joiner whose disk hangs gives up, and keeps the committed entries that it received', () => {
  const longRetention = { ...limits, retainedEntriesMax: 1000, chunkBytesMax: 240 }
  const ensemble = Ensemble.running({ voters: [1, 2, 3], limits: longRetention }, 1, 2, 3)

  ensemble.crash(3)
  ensemble.view([1, 2])
  for (const word of words) {
    ensemble.submit(1, word)
    ensemble.deliver()
  }

  ensemble.start(3)
  ensemble.view([1, 2, 3])
  ensemble.deliverUntil(({ type }) => type === 'entries')
  ensemble.actor(3).slow = true
  ensemble.deliver()

  const { joiner, commit, disk } = ensemble.actor(3).state
  assert.is(joiner, null)
  assert.ok(disk.backlog.entries <= 2 * limits.backlogEntriesMax && commit >= disk.backlog.entries)

  recover(ensemble)
  assertUpToDate(ensemble)
})

test('a replica keeps the entries that it must still ack, even if a write of an earlier epoch still waits for the disk', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3], limits: { retainedEntriesMax: 1 } }, 1, 2, 3)

  // Node 3 is cut off, and its log grows. The next round removes these entries.
  ensemble.lose = (to, from) => (to === 3) !== (from === 3)
  for (const from of [3, 3, 3, 3, 3, 3, 3, 3, 1]) {
    ensemble.submit(from, 'word')
    ensemble.deliver()
  }

  ensemble.lose = () => false
  ensemble.view([1, 2, 3])
  ensemble.deliverUntil(({ type }) => type === 'install')
  ensemble.actor(3).slow = true
  // A change of the wall clock causes a write, just before the INSTALL arrives.
  ensemble.input(3, { type: 'wall', offsetMs: 5000 })
  ensemble.deliver()

  for (let i = 0; i < 10; i++) {
    ensemble.submit(1, 'word')
    ensemble.deliver()
  }

  recover(ensemble)

  assert.is(ensemble.words(3), ensemble.words(1))
})

test('a replica that leaves its epoch because of a slow disk sets `possible` to its last sent ack (R7.5)', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3], limits: { backlogEntriesMax: 1 } }, 1, 2, 3)
  const { state } = ensemble.actor(3)

  ensemble.submit(1, 'word')
  ensemble.deliver(1)
  ensemble.actor(3).slow = true

  const body = { type: 'tick', timeMs: 1 } as const
  const { ballot } = state.epoch
  for (let i = 0; i < 3; i++) {
    ensemble.inject(3, 1, { type: 'propose', ballot, body, payload: encodeBody(body) })
  }

  assert.not(state.active)
  // Node 3 sent its ack for index 2, but left the epoch before that ack came back.
  assert.equal([state.certain, state.possible], [1, 2])
})

test.run()
