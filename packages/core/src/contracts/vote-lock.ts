// The test suite for implementations of the vote lock port. It runs in one process, so an implementation also
// needs a test that a vote is released when the process that holds it dies.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import type { HeldVote, VoteLock, VoteName } from '../ports/vote-lock.ts'
import type { ContractCase } from './transport.ts'

type Scenes = Readonly<Record<string, (lock: VoteLock, vote: VoteName) => Promise<void>>>

/**
 * Returns the tests of the guarantees in {@link VoteLock}, for any test framework. The tests use groups whose
 * names start with `prefix`, which nobody else may use.
 *
 * ```ts
 * for (const { name, run } of voteLockContract(myVoteLock, `test-${process.pid}`)) test(name, run)
 * ```
 */
export function voteLockContract(lock: VoteLock, prefix: string): ContractCase[] {
  return Object.entries(scenes).map(([name, play], place) => ({
    name,
    run: () => play(lock, { group: `${prefix}-${place}`, nodeid: 1 }),
  }))
}

const mustNotWait = {
  waiting: (where: string): void => assert.fail(`The vote is free, but take() waits for ${where}`),
}

/** Pause in which a faulty lock would hand over a vote that is still held. */
const settleMs = 50

/** Asks for a vote. `reports` gets an item each time the lock calls `waiting`. */
function queue(lock: VoteLock, vote: VoteName, signal?: AbortSignal) {
  const reports: string[] = []
  return { reports, taken: lock.take(vote, { signal, waiting: (where) => reports.push(where) }) }
}

const assertWaits = async (taken: Promise<HeldVote>): Promise<void> =>
  assert.equal(await Promise.race([taken, sleep(settleMs)]), undefined)

const scenes: Scenes = {
  async 'a free vote is taken immediately, and again after its release'(lock, vote) {
    for (let i = 0; i < 3; i++) await (await lock.take(vote, mustNotWait)).release()
  },

  async 'each node has its own vote in each group'(lock, { group }) {
    // A group name has at most 127 bytes. These two names differ only in the last byte.
    const long = group.padEnd(126, '-')
    const names = [
      ...[1, 2].map((nodeid) => ({ group, nodeid })),
      ...['a', 'b'].map((last) => ({ group: `${long}${last}`, nodeid: 1 })),
      { group: `${group} `, nodeid: 1 },
    ]
    const held = await Promise.all(names.map((name) => lock.take(name, mustNotWait)))
    for (const each of held) await each.release()
  },

  async 'a waiting process is notified once, and gets the vote when the holder releases it'(lock, vote) {
    const first = await lock.take(vote, mustNotWait)
    const second = queue(lock, vote)
    while (second.reports.length === 0) await sleep(1)
    await assertWaits(second.taken)
    assert.equal(second.reports.length, 1)
    await first.release()
    await (await second.taken).release()
    assert.equal(second.reports.length, 1)
  },

  async 'several waiting processes get the vote one after the other'(lock, vote) {
    const first = await lock.take(vote, mustNotWait)
    let holders = 1
    const wait = async (): Promise<void> => {
      const held = await queue(lock, vote).taken
      assert.equal(++holders, 1)
      await sleep(1)
      holders -= 1
      await held.release()
    }
    const releaseFirst = async (): Promise<void> => {
      await sleep(settleMs)
      holders -= 1
      await first.release()
    }
    await Promise.all([wait(), wait(), wait(), releaseFirst()])
  },

  async 'a second release does not take the vote from its next holder'(lock, vote) {
    const first = await lock.take(vote, mustNotWait)
    await first.release()
    const second = await lock.take(vote, mustNotWait)
    await first.release()
    const third = queue(lock, vote)
    await assertWaits(third.taken)
    await second.release()
    await (await third.taken).release()
  },

  async 'a signal ends the wait with its reason, and the vote is not taken'(lock, vote) {
    const first = await lock.take(vote, mustNotWait)
    const controller = new AbortController()
    const second = queue(lock, vote, controller.signal)
    await sleep(settleMs)
    controller.abort('enough')
    assert.equal(await second.taken.catch((reason: unknown) => reason), 'enough')
    const early = queue(lock, vote, controller.signal)
    assert.equal(await early.taken.catch((reason: unknown) => reason), 'enough')
    await first.release()
    await (await lock.take(vote, mustNotWait)).release()
  },
}
