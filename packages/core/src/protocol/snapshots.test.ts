// Catching up with a snapshot: how its chunks are sent, resumed and replaced, and what it contains
// (docs/protocol, "Snapshots"). After `withNode3Behind`, the donors' log has two VIEW entries and eight
// words, which is why most snapshots here are at index 10.

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { RunningDigest } from '../digest.ts'
import type { Chain } from '../model/entry.ts'
import type { Fetch } from '../wire/messages.ts'
import {
  assertAllHave,
  count,
  type Ensemble,
  type Protocol,
  withNode3Behind,
} from './ensemble.test-support.ts'
import type { PersistOutput } from './output.ts'
import { testRule } from './test-rule.test-support.ts'

const test = suite('snapshots')

test('a donor that no longer has the entries sends a snapshot, and no more chunks than requested', () => {
  const ensemble = withNode3Behind({ retainedEntriesMax: 2, chunkBytesMax: 60, chunksInFlightMax: 2 })

  ensemble.view([1, 2, 3])
  ensemble.deliver()
  assertAllHave(ensemble, 'a b c d e f g h')

  const transcript = ensemble.takeTranscript().filter((line) => /^[13]: (snapshot|fetch|entries)/.test(line))
  assert.equal(transcript.slice(0, 4), [
    '3: fetch from 1',
    '1: snapshot at 10, bytes from 0',
    '1: snapshot at 10, bytes from 60',
    '3: fetch from 1',
  ])
})

/** No FETCH of node 3 arrives until the epoch's first two entries commit, so the snapshot contains them. */
function snapshotBeyondBase(protocol?: Protocol): Ensemble {
  const ensemble = withNode3Behind({ retainedEntriesMax: 2 }, protocol)
  ensemble.view([1, 2, 3])
  ensemble.lose = (_, __, { type }) => type === 'fetch'
  ensemble.deliver()
  ensemble.submit(1, 'meanwhile')
  ensemble.deliver()

  ensemble.lose = () => false
  ensemble.takeTranscript()
  ensemble.pass(200)
  return ensemble
}

testRule(
  test,
  'a joiner drops the queued proposals that its snapshot contains',
  'queue-not-dropped',
  (protocol) => {
    const ensemble = snapshotBeyondBase(protocol)

    const transcript = ensemble.takeTranscript()
    assert.is(count(transcript, '2: snapshot at 12'), 1)
    assert.is(transcript.filter((line) => line.includes('refuse')).length, 0)
    assertAllHave(ensemble, 'a b c d e f g h meanwhile')
  },
)

testRule(test, 'restoring a snapshot does not change the epoch', 'snapshot-brings-epoch', (protocol) => {
  const ensemble = withNode3Behind({ retainedEntriesMax: 2 }, protocol)
  const { epoch } = ensemble.actor(3).state

  ensemble.view([1, 2, 3])
  ensemble.deliverUntil(({ type }) => type === 'snapshot')

  // Move the base one entry beyond the snapshot. The joiner then restores the snapshot, but cannot adopt the
  // epoch yet.
  const { installed } = ensemble.actor(3).state
  assert.ok(installed)

  Object.assign(installed.install, { base: installed.install.base + 1 })
  ensemble.deliver(1)
  assert.is(ensemble.actor(3).state.commit, 10)
  assert.equal(ensemble.actor(3).state.epoch, epoch)
})

/** Node 3 has received 120 bytes of node 1's snapshot. */
function withPartial(): Ensemble {
  const ensemble = withNode3Behind({ retainedEntriesMax: 2, chunkBytesMax: 60, chunksInFlightMax: 1 })

  ensemble.lose = (_, __, { type }) => type === 'ack'
  ensemble.view([1, 2, 3])
  let chunks = 0
  ensemble.deliverUntil(({ type }) => type === 'snapshot' && ++chunks === 3)

  assert.is(ensemble.actor(3).state.partial?.bytes, 120)

  ensemble.lose = () => false
  return ensemble
}

test('a partly received snapshot is kept across views and resumed', () => {
  const ensemble = withPartial()

  ensemble.view([1, 3], [2])
  ensemble.takeTranscript()
  ensemble.deliver()
  assert.is(ensemble.words(3), 'a b c d e f g h')

  const transcript = ensemble.takeTranscript()
  assert.is(count(transcript, '1: snapshot at 10, bytes from 0'), 0)
  assert.is(count(transcript, '1: snapshot at 10, bytes from 120'), 1)
})

test('a snapshot starts over if its donor is gone and the other donors have encoded fewer bytes than the joiner has received', () => {
  const ensemble = withPartial()

  ensemble.view([2, 3], [1])
  ensemble.deliver()

  assert.is(ensemble.words(3), 'a b c d e f g h')
})

test('a snapshot is resumed after a pause of its donor, although another donor offers its own', () => {
  const ensemble = withPartial()
  const { state } = ensemble.actor(3)

  ensemble.actor(1).hung = true
  ensemble.takeTranscript()
  while (!ensemble.takeTranscript().some((line) => line.startsWith('2: snapshot at 10, bytes from 0'))) {
    ensemble.pass(50)
  }

  assert.ok((state.partial?.bytes ?? 0) >= 120)

  ensemble.actor(1).hung = false
  ensemble.pass(1000)
  assert.is(ensemble.words(3), 'a b c d e f g h')
  assert.is(count(ensemble.takeTranscript(), '1: snapshot at 10, bytes from 0'), 0)
})

test('a partly received snapshot of a diverged state is replaced by that of another donor', () => {
  const ensemble = withNode3Behind({ retainedEntriesMax: 2, chunkBytesMax: 60, chunksInFlightMax: 1 })

  // The state of node 1 has diverged.
  ensemble.actor(1).machine.words.push(...'x'.repeat(95))
  ensemble.lose = (_, __, { type }) => type === 'ack'
  ensemble.view([1, 2, 3])
  const { state } = ensemble.actor(3)
  const snapshotBytes = ensemble.actor(2).machine.snapshot().length
  ensemble.deliverUntil(({ type }) => type === 'snapshot' && (state.partial?.bytes ?? 0) > snapshotBytes)

  // Node 2 encodes its whole snapshot for node 4.
  ensemble.start(4)
  ensemble.lose = () => false
  ensemble.view([2, 4], [1], [3])
  ensemble.pass(500)
  ensemble.view([2, 3], [1], [4])
  ensemble.pass(2000)

  assert.ok(state.active)
  assert.is(ensemble.words(3), 'a b c d e f g h')
})

test('a FETCH cannot make a donor encode much of a snapshot in one step', () => {
  const ensemble = withNode3Behind({ retainedEntriesMax: 2, chunkBytesMax: 20, chunksInFlightMax: 1 })

  ensemble.view([1, 2, 3])
  let fetch: Fetch | undefined
  ensemble.deliverUntil((message) => {
    if (message.type === 'fetch') fetch = message
    return message.type === 'snapshot'
  })
  const { donor } = ensemble.actor(1).state
  assert.ok(fetch && donor)

  // Ask to resume at offsets that the donor has not encoded yet. Clearing `chunksFor` keeps the limit on
  // chunks in flight from blocking the request.
  const chunkCount = donor.chunks.length
  for (const bytes of [60, 1e9]) {
    ensemble.actor(1).state.installed?.chunksFor.splice(0)
    ensemble.inject(1, 3, { ...fetch, partial: { ...donor.at, bytes } })
  }

  assert.is(donor.chunks.length, chunkCount)
})

test('a joiner drops a partly received snapshot once it has received the entries instead', () => {
  const ensemble = withNode3Behind()
  const { state } = ensemble.actor(3)
  const at = { index: 5, chain: ensemble.actor(1).state.log.chainAt(5) as Chain }
  const versions = { protocol: 1, machine: 1, names: [] }
  const { self, digests } = ensemble.actor(1).state
  const { source } = digests
  const donor = self.incarnation
  state.partial = { at, versions, source, donor, bytes: 50, digest: new RunningDigest(), stalls: 0 }
  ensemble.actor(3).incoming.push(...new Uint8Array(50))

  ensemble.view([1, 2, 3])
  ensemble.deliver()

  assertAllHave(ensemble, 'a b c d e f g h')
  assert.is(state.partial, null)
  assert.equal(ensemble.actor(3).incoming, [])
})

test('a partly received snapshot is replaced only if no donor continues it, and only by a snapshot from the donor that was asked last', () => {
  const ensemble = withNode3Behind({ retainedEntriesMax: 2, chunkBytesMax: 60, chunksInFlightMax: 1 })

  ensemble.view([1, 2, 3])
  let chunks = 0
  ensemble.deliverUntil(({ type }) => type === 'snapshot' && ++chunks === 2)
  const { state } = ensemble.actor(3)
  const { partial, installed } = state
  assert.ok(partial && installed)

  const chunk = {
    type: 'snapshot',
    ballot: installed.install.ballot,
    commit: 11,
    snapshot: { ...partial.at, index: 11 },
    versions: partial.versions,
    source: partial.source,
    offset: 0,
    bytes: new Uint8Array(60),
    digest: null,
  } as const

  ensemble.inject(3, 1, chunk)
  assert.is(state.partial?.at.index, 10)

  // Both donors have now failed to continue the snapshot, but only node 1 was asked and may replace it.
  partial.stalls = 2
  ensemble.inject(3, 2, chunk)
  assert.is(state.partial?.at.index, 10)

  ensemble.inject(3, 1, chunk)
  assert.is(state.partial?.at.index, 11)
})

testRule(test, 'chunks of different snapshots are not combined', 'chunks-of-any-snapshot', (protocol) => {
  const ensemble = withNode3Behind(
    { retainedEntriesMax: 2, chunkBytesMax: 60, chunksInFlightMax: 1 },
    protocol,
  )

  ensemble.view([1, 2, 3])
  let chunks = 0
  ensemble.deliverUntil(({ type }) => type === 'snapshot' && ++chunks === 2)
  const { partial, installed } = ensemble.actor(3).state
  assert.ok(partial && installed)

  ensemble.inject(3, 1, {
    type: 'snapshot',
    ballot: installed.install.ballot,
    commit: 11,
    snapshot: { ...partial.at, index: 11 },
    versions: partial.versions,
    source: partial.source,
    offset: partial.bytes,
    bytes: new Uint8Array(60),
    digest: null,
  })

  assert.is(ensemble.actor(3).state.partial?.bytes, 60)
})

test('digests that were received before a snapshot do not confirm the restored state', () => {
  const ensemble = withNode3Behind({ retainedEntriesMax: 2 })
  const { state } = ensemble.actor(3)

  ensemble.input(3, { type: 'digest', series: 'regular', index: 1, digest: 7 })
  ensemble.view([1, 2, 3])
  ensemble.deliver()
  const { source } = ensemble.actor(1).state.digests
  // `source` names the donor's store until the restored state is confirmed (R13.5).
  assert.is(state.digests.source, source)

  for (const id of [1, 2]) ensemble.input(id, { type: 'digest', series: 'regular', index: 1, digest: 7 })
  ensemble.deliver()
  assert.is(state.digests.source, source)
})

test('a very slow joiner does not make its donor keep the log forever', () => {
  const ensemble = withNode3Behind({
    retainedEntriesMax: 2,
    retainedBytesMax: 500,
    chunkBytesMax: 20,
    chunksInFlightMax: 1,
  })

  ensemble.view([1, 2, 3])
  let chunks = 0
  ensemble.deliverUntil(({ type }) => type === 'snapshot' && ++chunks === 3)
  ensemble.lose = (_, __, { type }) => type === 'fetch'
  ensemble.deliver()
  const { state } = ensemble.actor(1)
  assert.ok(state.donor)

  for (let i = 0; i < 60; i++) {
    ensemble.submit(1, `word ${i}`)
    ensemble.deliver()
    // The donor drops its snapshot once the log exceeds twice `retainedBytesMax`. The rest is a margin.
    assert.ok(state.log.bytes <= 1200, `${state.log.bytes} bytes are kept`)
  }

  assert.is(state.donor, null)

  ensemble.lose = () => false
  ensemble.pass(3000)
  assert.is(ensemble.words(3), ensemble.words(1))
})

/**
 * Returns a list that grows while the node runs: it gets an item for each step that completes a snapshot. The
 * item is true if the same step also makes this snapshot the current one.
 */
function recordSnapshotSteps(ensemble: Ensemble, id: number): boolean[] {
  const { engine } = ensemble.actor(id)
  const step = engine.step.bind(engine)
  const steps: boolean[] = []

  engine.step = (input, nowMs) => {
    const outputs = step(input, nowMs)
    const completesSnapshot = input.type === 'compact' || outputs.some(({ type }) => type === 'restore')
    if (completesSnapshot) {
      steps.push(outputs.some((output) => output.type === 'persist' && output.snapshot !== null))
    }
    return outputs
  }

  return steps
}

test('the step that completes a snapshot also makes it the current one', () => {
  const ensemble = withNode3Behind({ retainedEntriesMax: 2, chunkBytesMax: 60 })
  const steps = recordSnapshotSteps(ensemble, 3)

  ensemble.view([1, 2, 3])
  ensemble.deliver()
  const { commit, log } = ensemble.actor(3).state
  ensemble.step(3, { type: 'compact', at: { index: commit, chain: log.lastChain } })

  // One step for the received snapshot, and one for the replica's own.
  assert.equal(steps, [true, true])
})

test("the write of a replica's own snapshot includes `commit`, and deletes no entries that are kept for joiners", () => {
  const ensemble = withNode3Behind({ retainedEntriesMax: 2 })
  const { state, disk } = ensemble.actor(1)
  const writes: PersistOutput[] = []
  disk.write = (write) => void writes.push(write)

  const at = { index: state.commit, chain: state.log.lastChain }
  ensemble.step(1, { type: 'compact', at })

  const [write] = writes
  assert.equal([write?.snapshot, write?.record.commit], [at, at.index])
  assert.is(write?.forget, state.log.start)
  assert.ok(state.log.start < at.index)
})

test.run()
