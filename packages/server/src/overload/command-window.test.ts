// services/quorate/simulation shows that leases survive a burst. These tests check the window's own rules.

import { setTimeout as sleep } from 'node:timers/promises'
import { QuorateError, type ReplicaStatus } from '@quorate/core'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { CommandWindow } from './command-window.ts'

/** Returns a full window, in which these clients wait. */
function fill(clients: readonly string[]) {
  const status = { appliedCommands: 0, applyingMs: 0 }
  const window = new CommandWindow({ status: status as ReplicaStatus })
  for (let count = 0; count < 4; count++) is(window.enter('first'), null)
  const ends: string[] = []
  for (const client of clients)
    window.enter(client)?.then(
      () => ends.push(client),
      ({ code, outcome }) => ends.push(`${code} ${outcome}`),
    )
  return { window, status, ends }
}

test('waiting clients take turns, and each cheap command makes room for two', async () => {
  const { window, ends } = fill(['ann', 'ann', 'ann', 'bob', 'bob'])
  for (let count = 0; count < 2; count++) window.leave()
  await sleep(0)
  equal(ends, ['ann', 'bob', 'ann', 'bob'])
})

test('costly commands shrink the window, but never close it', async () => {
  const { window, status, ends } = fill(['ann', 'ann'])
  Object.assign(status, { appliedCommands: 1, applyingMs: 1_000 })
  for (let count = 0; count < 4; count++) window.leave()
  await sleep(0)
  equal(ends, ['ann'])
})

test('in a stall, waiting commands fail as unapplied, so that their clients can ask another node', async () => {
  const { window, ends } = fill(['ann', 'bob'])
  window.leave(new QuorateError('DeadlineExceeded', 'No response', { outcome: 'unknown' }))
  await sleep(0)
  equal(ends, Array(2).fill('DeadlineExceeded unapplied'))
  is(window.enter('ann'), null)
})

test.run()
