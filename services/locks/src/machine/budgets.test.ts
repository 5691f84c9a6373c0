// Limits on the memory that clients consume on every node.

import { suite } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { assertInvariants } from './invariants.test-support.ts'
import {
  ask,
  codeOf,
  exclusive,
  isRejected,
  permits,
  type Stage,
  stageOf,
  ttlMs,
} from './stage.test-support.ts'

const test = suite('memory')

const bytesMax = 250_000
const bytesPerClientMax = 100_000

/** Opens a session for each client, under the client's name. */
function stageFor(...clients: string[]): Stage {
  const stage = stageOf()
  stage.submit.$settings({ bytesMax, bytesPerClientMax })
  for (const client of clients) stage.submit.openSession({ id: client, client, ttlMs, lockDelayMs: ttlMs })
  return stage
}

/** Acquires locks with long names until one is rejected. Returns how many were granted. */
function fill(stage: Stage, session: string): number {
  for (let granted = 0; ; granted++) {
    const name = `${session} ${granted} `.padEnd(512, 'x')
    const code = codeOf(() => ask(stage, session, exclusive(name), { id: `${granted}` }))
    if (code === null) continue

    is(code, 'too-many-bytes')
    return granted
  }
}

test('a client that has used up its memory is rejected, while other clients are served', () => {
  const stage = stageFor('a', 'b')

  const granted = fill(stage, 'a')
  ok(granted > 10 && granted < 100, `${granted}`)
  is(ask(stage, 'b', exclusive('x')).status, 'granted')

  stage.submit.release({ session: 'a', id: '0' })
  is(ask(stage, 'a', exclusive('again')).status, 'granted')
})

test('unknown and invalid fields of a request are not stored', () => {
  const stage = stageFor('a')
  const more = 'x'.repeat(bytesPerClientMax)

  ask(stage, 'a', Object.assign(exclusive('x'), { more }), { id: '1', reentrant: more as never })
  ask(stage, 'a', Object.assign(permits('y', 1, 2), { more }), { id: '2' })

  const stored = [...stage.state.requests].map(([, { wants, isReentrant }]) => [...wants, isReentrant])
  equal(stored, [
    [exclusive('x'), false],
    [permits('y', 1, 2), false],
  ])
})

test('the total memory of all clients is limited', () => {
  const stage = stageFor('a', 'b', 'c')

  const granted = ['a', 'b', 'c'].map((session) => fill(stage, session))

  // The total has room for two and a half shares, so the third client gets less.
  equal(granted[0], granted[1])
  ok((granted[2] as number) < (granted[0] as number))
  ok(stage.state.bytes <= bytesMax)
})

test("an expired session's memory is freed once its lock delays are over", () => {
  const stage = stageFor('a')

  fill(stage, 'a')
  stage.advance(ttlMs)
  is(stage.state.sessions.size, 0)
  ok(stage.state.bytes > 0)
  assertInvariants(stage.state, 'during the lock delays', stage.nowMs)

  stage.advance(ttlMs)
  is(stage.state.bytes, 0)
})

test('named values are charged to the client that set them', () => {
  const stage = stageFor('a', 'b')
  const { bytes } = stage.state
  const value = { lock: 'x', name: 'position', value: 'a'.repeat(4_000) }

  for (const session of ['a', 'b']) {
    ask(stage, session, exclusive('x'))
    stage.submit.setValue({ ...value, session, id: session })
    stage.submit.release({ session, id: session })

    assertInvariants(stage.state, session, stage.nowMs)
  }

  // `b` set the value last, so it pays for it, on top of its own session (half of `bytes`).
  ok((stage.state.bytesByClient.get('b') ?? 0) > 4_000 + bytes / 2)

  ask(stage, 'a', exclusive('x'))
  stage.submit.setValue({ ...value, session: 'a', id: 'a', value: null })
  stage.submit.release({ session: 'a', id: 'a' })
  is(stage.state.bytes, bytes)
})

test('a named value is rejected if its client has no memory left', () => {
  const stage = stageFor('a')
  ask(stage, 'a', exclusive('x'))
  fill(stage, 'a')

  const value = { lock: 'x', name: 'position', value: 'v'.repeat(4_000) }
  isRejected(() => stage.submit.setValue({ ...value, session: 'a', id: 'a' }), 'too-many-bytes')
})

test("a holder's value counts toward the memory limit", () => {
  const stage = stageFor('a')
  ask(stage, 'a', exclusive('x'))
  fill(stage, 'a')

  isRejected(
    () => stage.submit.proclaim({ session: 'a', id: 'a', value: 'v'.repeat(4_000) }),
    'too-many-bytes',
  )

  stage.submit.proclaim({ session: 'a', id: 'a', value: null })
})

test.run()
