// Tests the history checker, which compares the clients' operations with the replicas' final state.

import type { ClientInput, Register, RegisterResult } from '@quorate/testkit/internal/nemesis'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { checkHistory, History, type Recorded } from './history.ts'

function recordResponse(history: History, became: 'ok' | 'unapplied' | 'unknown', returnedAt: number): void {
  const recorded = history.recordStart({ client: '1.0', input: { type: 'read', key: '0/a' }, invokedAt: 0 })
  history.recordEnd(recorded, { invokedAt: 0, returnedAt, became })
}

test('operations are counted by outcome, and those without a response count as unknown', () => {
  const history = new History(0)

  for (const became of ['ok', 'ok', 'unapplied', 'unknown'] as const) recordResponse(history, became, 1)
  history.recordStart({ client: '1.0', input: { type: 'read', key: '0/a' }, invokedAt: 2 })

  equal(history.counts, { ok: 2, failed: 1, unknown: 2 })
})

test('the longest stall can be at the start, between two responses, or at the end', () => {
  // The history starts at 1,000 ms, and `beginMs` is relative to that.
  const history = new History(1000)

  equal(history.longestStall(1300), { beginMs: 0, lastsMs: 300 })

  recordResponse(history, 'ok', 1400)
  recordResponse(history, 'unknown', 1800)
  recordResponse(history, 'ok', 2000)
  // This response arrives late, because it comes from another process.
  recordResponse(history, 'ok', 1900)
  // Only successful responses end a stall, so the longest lasts from 1,400 to 1,900 ms.
  equal(history.longestStall(2100), { beginMs: 400, lastsMs: 500 })
  equal(history.longestStall(3000), { beginMs: 1000, lastsMs: 1000 })
})

const write = (id: number): ClientInput => ({ type: 'write', key: '0/a', id })
const read: ClientInput = { type: 'read', key: '0/a' }

test('a confirmed command counts as the last commit, but a read does not', () => {
  const history = new History(0)
  const confirm = (input: ClientInput, returnedAt: number): void => {
    const recorded = history.recordStart({ client: '1.0', input, invokedAt: 0 })
    history.recordEnd(recorded, { invokedAt: 0, returnedAt, became: 'ok' })
  }

  confirm(write(1), 5)
  confirm(read, 7)

  is(history.lastCommitAt, 5)
})

type Became = RegisterResult['became'] | 'unanswered'

function operation(input: ClientInput, atMs: number, became: Became = 'ok'): Recorded {
  const outcome = became === 'unanswered' ? null : { invokedAt: atMs, returnedAt: atMs + 1, became }
  return { client: '1.0', input, invokedAt: atMs, outcome }
}

/** Returns a read that returned `value` after `position` commands had been applied. */
function successfulRead(value: number, position: number, atMs: number): Recorded {
  const outcome: RegisterResult = {
    invokedAt: atMs,
    returnedAt: atMs + 1,
    became: 'ok',
    value,
    place: position,
  }
  return { client: '1.0', input: read, invokedAt: atMs, outcome }
}

/** Checks the operations against a final state that has applied these command ids, in order. */
function findViolations(operations: readonly Recorded[], ...applied: readonly number[]): readonly string[] {
  const register: Register = { value: applied.at(-1) ?? 0, applied }
  return checkHistory(operations, { contents: { '0/a': register }, atMs: 1000 })
}

test('a history whose order and reads agree with the state has no violation', () => {
  equal(findViolations([operation(write(1), 0), successfulRead(1, 1, 5), operation(write(2), 10)], 1, 2), [])
})

test('a confirmed command that is missing from the state is a violation', () => {
  const commands = [1, 2, 3, 4].map((id) => operation(write(id), 10 * id))

  match(
    findViolations(commands.slice(0, 2), 1)[0] ?? '',
    /^The write of 2 to 0\/a was confirmed to client 1\.0, but the group does not have it\.$/,
  )
  match(findViolations(commands, 1)[0] ?? '', /does not have it, nor 2 more that were confirmed: 3, 4\.$/)
})

test('a command that was applied twice is a violation', () => {
  match(
    findViolations([operation(write(1), 0)], 1, 1)[0] ?? '',
    /^Commands that were applied more than once: 1$/,
  )
})

test('a command that was reported as unapplied, but is in the state, is a violation', () => {
  match(
    findViolations([operation(write(1), 0, 'unapplied')], 1)[0] ?? '',
    /^Commands that were reported as unapplied, but are in the state: 1$/,
  )
})

test('a command in the state that nobody submitted is a violation', () => {
  match(findViolations([], 1)[0] ?? '', /^Commands that were never submitted, but are in the state: 1$/)

  const ids = Array.from({ length: 13 }, (_, i) => i + 1)
  match(findViolations([], ...ids)[0] ?? '', /: 1, 2, 3, 4, 5, 6, 7, 8, 9, 10 and 3 more$/)
})

test('a stale read is a violation', () => {
  const writes = [operation(write(1), 0), operation(write(2), 10)]

  match(
    findViolations([...writes, successfulRead(1, 1, 20)], 1, 2)[0] ?? '',
    /had returned before the first started/,
  )
  match(findViolations([...writes, successfulRead(1, 2, 20)], 1, 2)[0] ?? '', /this result is impossible/)
})

test('a command that was applied too early is a violation, and the message names the command', () => {
  const [violation = ''] = findViolations([operation(write(1), 0), operation(write(2), 10)], 2, 1)
  match(violation, /had returned before the first started:\n.* write 2 .*\n.* write 1 /)
})

test('responses that contradict the applied order are a violation, even if another order explains them', () => {
  const writes = [operation(write(1), 0, 'unknown'), operation(write(2), 0, 'unknown')]
  const history = [...writes, successfulRead(1, 1, 10), successfulRead(2, 2, 20), operation(write(3), 30)]

  equal(findViolations(history, 1, 2, 3), [])
  match(findViolations(history, 2, 1, 3)[0] ?? '', /this result is impossible/)
})

test('the state decides whether a command with an unknown outcome was applied', () => {
  const unknown = [operation(write(1), 0, 'unknown'), operation(write(2), 10, 'unanswered')]

  equal(findViolations([...unknown, successfulRead(0, 0, 20), successfulRead(1, 1, 30)], 1), [])
  match(findViolations([...unknown, successfulRead(2, 1, 30)], 1)[0] ?? '', /this result is impossible/)
})

test('a failed read proves nothing, and a compare-and-set with an unknown outcome may have succeeded', () => {
  const swap: ClientInput = { type: 'compare-and-set', key: '0/a', id: 2, expected: 1 }
  const history = [operation(write(1), 0), operation(read, 5, 'unapplied'), operation(swap, 10, 'unknown')]

  equal(findViolations(history, 1, 2), [])
  is(findViolations([...history, successfulRead(0, 2, 20)], 1, 2).length, 1)
})

test('a final value that the last applied command did not write is a violation', () => {
  const contents = { '0/a': { value: 1, applied: [1, 2] } }
  const history = [operation(write(1), 0), operation(write(2), 10, 'unknown')]

  match(checkHistory(history, { contents, atMs: 1000 })[0] ?? '', /client of the final read: read → 1/)
})

test.run()
