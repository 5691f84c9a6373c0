// The nemesis finds violations in small histories, and accepts correct ones.

import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { History, Resource } from './verdict.ts'

// Whether the resource rejects accesses with an outdated token.
const fenced = true
const unfenced = false

function findViolations(
  isFenced: boolean,
  ...accesses: readonly (readonly [client: string, token: number, ownedAtMs: number])[]
): string[] {
  const resource = new Resource({ isFenced })
  for (const [client, token, ownedAtMs] of accesses) resource.use(client, { lock: 'x', token, ownedAtMs })
  return resource.check()
}

test('an access by a paused client is not a violation if it is rejected', () => {
  equal(findViolations(fenced, ['a', 1, 10], ['b', 2, 20], ['a', 1, 15], ['b', 2, 30]), [])
})

test('an access with an old token is a violation if it is accepted', () => {
  equal(findViolations(unfenced, ['ann', 1, 10], ['bob', 2, 20], ['ann', 1, 15]), [
    "The resource accepted token 1 of 'x' from ann after token 2 from bob.",
  ])
})

test('it is a violation if two clients believe that they hold a lock at the same time', () => {
  equal(findViolations(fenced, ['ann', 1, 10], ['bob', 2, 20], ['bob', 2, 30], ['ann', 1, 25]), [
    "ann still believed that it held 'x' at least 5 ms after bob had acquired it (tokens 1 and 2).",
  ])
})

/** Checks a history in which owners acquire and release one lock in turn. A release has a `null` token. */
function checkSteps(...steps: readonly (readonly [owner: string, token: number | null])[]): string {
  const history = new History()

  for (const [number, [owner, token]] of steps.entries()) {
    const input = { type: token === null ? 'release' : 'acquire', key: 'x', owner } as const
    history.recordStart(owner, { type: 'begun', number, input, atMs: 10 * number })
    history.recordEnd(owner, { type: 'ended', number, output: token ?? true, atMs: 10 * number + 1 })
  }

  const problem = history.check()
  return problem === null ? 'ok' : `${problem.verdict}: ${problem.explanation}`
}

test('a lock that was released, or lost with its session, can be granted again', () => {
  is(checkSteps(['a', 1], ['a', null], ['b', 2], ['c', 3]), 'ok')
})

test('granting a lock that is still held, or reusing a token, is a violation', () => {
  // The successful release shows that `a` still held the lock when `b` got it.
  match(checkSteps(['a', 1], ['b', 2], ['a', null]), /^violation: /)
  match(checkSteps(['a', 2], ['a', null], ['b', 2]), /^violation: /)
})

test.run()
