// Policy `votequorum`: voters that stop cleanly (R5.44), and voters that return (R5.45).

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { Ensemble } from '../ensemble.test-support.ts'
import { testRule } from '../test-rule.test-support.ts'
import { fence, isPrimary, meet, pair } from './votequorum.test-support.ts'
import { awaitsVote, classifyHandOver, type HandOver } from './votequorum.ts'

const test = suite('hand-over')

const leave = (ensemble: Ensemble, id: number): void => ensemble.input(id, { type: 'leave' })
const handOver = (ensemble: Ensemble, id: number): HandOver => classifyHandOver(ensemble.actor(id).state)
const restart = (ensemble: Ensemble, id: number): unknown => ensemble.start(id, {}, ensemble.crash(id))

/** Submits a word, and returns whether it was committed. */
function commits(ensemble: Ensemble, id: number, word: string): boolean {
  ensemble.submit(id, word)
  ensemble.deliver()
  return ensemble.words(id).includes(word)
}

/** Restarts node 2 cleanly. Node 1 commits a word before they meet again. */
function maintainNode2(ensemble: Ensemble): void {
  leave(ensemble, 2)
  ensemble.deliver()
  restart(ensemble, 2)
  meet(ensemble, [1], [2])

  assert.ok(commits(ensemble, 1, 'alone'))
}

test('both voters restart in turn, and a later partition has no writer', () => {
  const ensemble = pair()

  for (const id of [2, 1]) {
    leave(ensemble, id)
    assert.is(handOver(ensemble, id), 'pending')

    ensemble.deliver()
    assert.is(handOver(ensemble, id), 'done')

    restart(ensemble, id)
    meet(ensemble, [1], [2])
    assert.ok(commits(ensemble, 3 - id, `without-${id}`))

    meet(ensemble, [1, 2])
  }

  assert.is(ensemble.words(1), 'both without-2 without-1')

  meet(ensemble, [1], [2])
  assert.not(isPrimary(ensemble, 1) || isPrimary(ensemble, 2))
})

test('the voter that has taken over can restart alone, and the other one cannot', () => {
  const ensemble = pair()

  maintainNode2(ensemble)
  restart(ensemble, 1)
  meet(ensemble, [1], [2])
  fence(ensemble, 2, 1)

  assert.ok(commits(ensemble, 1, 'restarted'))
  assert.equal(ensemble.actor(2).state.view?.obstacle, {
    reason: 'no-quorum',
    missing: [1],
    evidence: { data: 'behind', nodeids: [1] },
  })
})

test('a voter that has handed over does not vote again in a later round', () => {
  const ensemble = pair()

  leave(ensemble, 2)
  ensemble.deliver()
  restart(ensemble, 1)
  meet(ensemble, [1, 2])
  meet(ensemble, [1])

  assert.ok(commits(ensemble, 1, 'alone'))
})

/** Numbers of delivered messages, which cover every step of a hand-over. */
const steps = Array.from({ length: 12 }, (_, count) => count)

test('two voters that stop concurrently both finish, no matter when the second one starts', () => {
  for (const first of [1, 2]) {
    for (const count of steps) {
      const ensemble = pair()

      leave(ensemble, first)
      ensemble.deliver(count)
      leave(ensemble, 3 - first)
      ensemble.deliver()
      assert.equal([handOver(ensemble, 1), handOver(ensemble, 2)], ['done', 'done'])

      meet(ensemble, [first])
      assert.is(handOver(ensemble, first), 'done')

      for (const id of [1, 2]) restart(ensemble, id)
      meet(ensemble, [1], [2])
      assert.not(isPrimary(ensemble, 1) && isPrimary(ensemble, 2))

      meet(ensemble, [1, 2])
      assert.ok(commits(ensemble, 1, 'again'))
    }
  }
})

test('if the leaving voter crashes at any step, the other one needs at most a fencing report', () => {
  for (const count of steps) {
    const ensemble = pair()

    leave(ensemble, 2)
    ensemble.deliver(count)
    const isDone = handOver(ensemble, 2) === 'done'
    restart(ensemble, 2)
    meet(ensemble, [1], [2])
    if (!isDone) fence(ensemble, 1, 2)

    assert.ok(commits(ensemble, 1, 'alone'), `after ${count} messages`)
    assert.not(isPrimary(ensemble, 2))
  }
})

test('if the other voter crashes at any step, the hand-over completes once it returns', () => {
  for (const count of steps) {
    const ensemble = pair()

    leave(ensemble, 2)
    ensemble.deliver(count)
    restart(ensemble, 1)
    meet(ensemble, [1, 2])
    assert.is(handOver(ensemble, 2), 'done')

    meet(ensemble, [1])
    assert.ok(commits(ensemble, 1, 'alone'), `after ${count} messages`)
  }
})

test('a voter that is cut off cannot hand over', () => {
  const ensemble = pair()

  meet(ensemble, [1], [2])
  leave(ensemble, 2)

  assert.is(handOver(ensemble, 2), 'cut-off')
})

testRule(test, 'a leaving voter never continues alone', 'alone-after-leaving', (protocol) => {
  const ensemble = pair(protocol)

  ensemble.lose = (to, _, { type }) => to === 2 && type === 'install'
  leave(ensemble, 2)
  ensemble.deliver()
  assert.ok(commits(ensemble, 1, 'alone'))

  ensemble.lose = () => false
  meet(ensemble, [2])
  fence(ensemble, 2, 1)
  assert.not(isPrimary(ensemble, 2))
})

testRule(test, 'a voter hands over only a committed epoch', 'hand-over-without-witness', (protocol) => {
  const ensemble = pair(protocol)

  maintainNode2(ensemble)

  // Node 1 adopts no epoch in which node 2 votes, so its disk still lets it continue alone.
  ensemble.lose = (to, _, message) =>
    to === 1 && message.type === 'install' && message.participants[1]?.role === 'voter'
  meet(ensemble, [1, 2])
  leave(ensemble, 1)
  meet(ensemble, [1, 2])
  restart(ensemble, 1)
  meet(ensemble, [1], [2])

  assert.equal([isPrimary(ensemble, 1), isPrimary(ensemble, 2)], [true, false])
})

testRule(test, 'the group commits while a voter catches up', 'votes-before-catching-up', (protocol) => {
  const ensemble = pair(protocol)

  maintainNode2(ensemble)
  ensemble.lose = (to, _, { type }) => to === 2 && type === 'entries'
  meet(ensemble, [1, 2])
  assert.ok(commits(ensemble, 1, 'meanwhile'))

  meet(ensemble, [1])
  assert.ok(commits(ensemble, 1, 'afterwards'))
})

testRule(test, 'a voter that is still a standby does not continue alone', 'alone-as-standby', (protocol) => {
  const ensemble = pair(protocol)

  maintainNode2(ensemble)
  ensemble.lose = (_, from, { type }) => from === 2 && type === 'ack'
  meet(ensemble, [1, 2])
  meet(ensemble, [1], [2])
  assert.ok(commits(ensemble, 1, 'unseen'))

  fence(ensemble, 2, 1)
  assert.not(isPrimary(ensemble, 2))
})

test('the sole voter hands over to a peer that is still catching up', () => {
  const ensemble = pair()

  maintainNode2(ensemble)
  ensemble.lose = (to, _, { type }) => to === 2 && type === 'entries'
  meet(ensemble, [1, 2])
  leave(ensemble, 1)
  ensemble.deliver()
  assert.is(handOver(ensemble, 1), 'pending')

  ensemble.lose = () => false
  ensemble.pass(5000)
  assert.is(handOver(ensemble, 1), 'done')

  meet(ensemble, [2])
  assert.ok(commits(ensemble, 2, 'later'))
  assert.is(ensemble.words(2), 'both alone later')
})

test('the sole voter waits for a peer whose first PROMISE is late', () => {
  const ensemble = pair()

  maintainNode2(ensemble)
  ensemble.actor(2).slow = true
  meet(ensemble, [1, 2])
  leave(ensemble, 1)
  assert.is(handOver(ensemble, 1), 'pending')

  ensemble.actor(2).slow = false
  ensemble.sync(2)
  ensemble.pass(5000)
  assert.is(handOver(ensemble, 1), 'done')

  meet(ensemble, [2])
  assert.ok(commits(ensemble, 2, 'later'))
})

test('a voter whose PROMISEs are always late votes again', () => {
  for (const delayMs of [80, 450, 700]) {
    const ensemble = pair()

    maintainNode2(ensemble)
    const { state } = ensemble.actor(2)
    ensemble.view([1, 2])
    ensemble.quorum([1, 2], true)
    ensemble.passSlowly(30_000, (message) =>
      message.type === 'promise' && message.storeId === state.storeId ? delayMs : 0,
    )

    assert.not(awaitsVote(state), `${delayMs} ms`)
  }
})

test('fencing unblocks the group if the disk of a voter with reserved ballots hangs', () => {
  const ensemble = pair()

  maintainNode2(ensemble)
  const node2 = ensemble.actor(2)
  node2.slow = true
  meet(ensemble, [1, 2])
  node2.slow = false
  ensemble.sync(2)
  ensemble.pass(60_000)
  assert.ok(node2.state.disk.reservedOnDisk.number > node2.state.promised.number)

  node2.slow = true
  meet(ensemble, [1, 2])
  meet(ensemble, [1])
  fence(ensemble, 1, 2)
  assert.ok(commits(ensemble, 1, 'later'))
})

test("a returning voter's clock counts towards the time of day", () => {
  const ensemble = pair()

  maintainNode2(ensemble)
  // Node 1's clock is 30 days ahead, so only the clock of node 2 can keep the time of day right.
  ensemble.start(1, { wallOffsetMs: 30 * 86_400_000 }, ensemble.crash(1))
  meet(ensemble, [1, 2])

  assert.ok(commits(ensemble, 2, 'later'))
  assert.ok(ensemble.actor(2).state.clocks.timeOfDay.offsetMs < 60_000)
})

test('with policy majority, a leaving voter remains a voter', () => {
  const ensemble = Ensemble.running({ voters: [1, 2, 3] }, 1, 2, 3)

  leave(ensemble, 3)
  assert.is(handOver(ensemble, 3), 'done')

  meet(ensemble, [1, 3])
  assert.ok(commits(ensemble, 1, 'word'))
})

test.run()
