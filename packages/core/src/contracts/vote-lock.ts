// The test suite for implementations of the vote lock port. It runs in one process, so an implementation also
// needs a test that a vote is released when the process that holds it dies.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import type { HeldVote, VoteLock, VoteName } from '../ports/vote-lock.ts'
import type { ContractCase } from './transport.ts'

type Scenarios = Readonly<Record<string, (lock: VoteLock, vote: VoteName) => Promise<void>>>

/**
 * Returns tests for the guarantees of {@link VoteLock}, to run with any test framework. The tests use groups
 * whose names start with `prefix`, which nobody else may use.
 *
 * ```ts
 * for (const { name, run } of voteLockContract(myVoteLock, `test-${process.pid}`)) test(name, run)
 * ```
 */
export function voteLockContract(lock: VoteLock, prefix: string): ContractCase[] {
  return Object.entries(scenarios).map(([name, scenario], index) => ({
    name,
    run: () => scenario(lock, { group: `${prefix}-${index}`, nodeid: 1 }),
  }))
}

const mustNotWait = {
  waiting: (where: string): void => assert.fail(`The vote is free, but take() waits for ${where}`),
}

/** How long to watch for a faulty lock handing over a vote that is still held. */
const observationMs = 50

/** Asks for a vote without waiting for it. `reports` collects the lock's calls to `waiting`. */
function requestVote(lock: VoteLock, vote: VoteName, signal?: AbortSignal) {
  const reports: string[] = []
  const taken = lock.take(vote, { signal, waiting: (where) => reports.push(where) })
  return { reports, taken }
}

async function assertStillWaiting(taken: Promise<HeldVote>): Promise<void> {
  const held = await Promise.race([taken, sleep(observationMs)])
  assert.equal(held, undefined)
}

async function releaseOnceTaken(taken: Promise<HeldVote>): Promise<void> {
  const held = await taken
  await held.release()
}

const scenarios: Scenarios = {
  async 'a free vote is taken immediately, and again after its release'(lock, vote) {
    for (let i = 0; i < 3; i++) await releaseOnceTaken(lock.take(vote, mustNotWait))
  },

  async 'each node has its own vote in each group'(lock, { group }) {
    // A group name has at most 127 bytes, so the two long names differ only in the last possible byte.
    const longPrefix = group.padEnd(126, '-')
    const names = [
      { group, nodeid: 1 },
      { group, nodeid: 2 },
      { group: `${longPrefix}a`, nodeid: 1 },
      { group: `${longPrefix}b`, nodeid: 1 },
      { group: `${group} `, nodeid: 1 },
    ]

    const held = await Promise.all(names.map((name) => lock.take(name, mustNotWait)))
    for (const vote of held) await vote.release()
  },

  async 'a waiting process is notified once, and gets the vote when the holder releases it'(lock, vote) {
    const first = await lock.take(vote, mustNotWait)
    const second = requestVote(lock, vote)

    while (second.reports.length === 0) await sleep(1)
    await assertStillWaiting(second.taken)
    assert.equal(second.reports.length, 1)

    await first.release()
    await releaseOnceTaken(second.taken)
    assert.equal(second.reports.length, 1)
  },

  async 'several waiting processes get the vote one after the other'(lock, vote) {
    const first = await lock.take(vote, mustNotWait)
    let holders = 1

    async function holdBriefly(): Promise<void> {
      const held = await requestVote(lock, vote).taken
      holders += 1
      assert.equal(holders, 1)

      await sleep(1)
      holders -= 1
      await held.release()
    }

    async function releaseFirst(): Promise<void> {
      await sleep(observationMs)
      holders -= 1
      await first.release()
    }

    await Promise.all([holdBriefly(), holdBriefly(), holdBriefly(), releaseFirst()])
  },

  async 'a second release does not take the vote from its next holder'(lock, vote) {
    const first = await lock.take(vote, mustNotWait)
    await first.release()

    const second = await lock.take(vote, mustNotWait)
    await first.release()

    const third = requestVote(lock, vote)
    await assertStillWaiting(third.taken)

    await second.release()
    await releaseOnceTaken(third.taken)
  },

  async 'a signal ends the wait with its reason, and the vote is not taken'(lock, vote) {
    const first = await lock.take(vote, mustNotWait)
    const controller = new AbortController()
    const second = requestVote(lock, vote, controller.signal)
    await sleep(observationMs)

    controller.abort('enough')
    assert.equal(await second.taken.catch((reason: unknown) => reason), 'enough')

    const alreadyAborted = requestVote(lock, vote, controller.signal)
    assert.equal(await alreadyAborted.taken.catch((reason: unknown) => reason), 'enough')

    await first.release()
    await releaseOnceTaken(lock.take(vote, mustNotWait))
  },
}
