// Records the golden files of a bare replica, as part of `npm run golden`:
//
// - storages.tar.gz: the data directories of three voters
// - backup: a backup of their group
// - states.json: what each of these must produce (`States` in serve.ts)
//
// The group runs four rounds of activity.ts. Node 1's snapshot covers the first two, and its log has the other
// two. Each pair consists of a round without the guard, a recovery, and a round with the guard.

import { deepEqual, equal, ok } from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { commandsOf, upTo } from '@quorate/core/internal/tools'
import type { Stored } from '@quorate/core/ports'
import { backUp, readStorage, restore } from '@quorate/storage'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { waitUntil } from '@quorate/test-support/wait-until'
import { archiveDataDirectories } from '../files.ts'
import { crowds, type Outcomes, openEffects, pendingTimers, runRound } from './activity.ts'
import { type Depot, openNodes, summarizeBackup, summarizeStorages, voters } from './group.ts'
import { depot } from './machine.ts'
import { loseAndRecover } from './recover.ts'
import { checkServes, restoreBackup, type States, unpackStorages } from './serve.ts'

/** Writes the files into `target`, and throws if they lack anything or this build cannot serve from them. */
export async function recordReplica(target: string): Promise<void> {
  const folder = temporaryFolder('golden')
  const backupFile = join(target, 'backup')
  const rounds: Record<string, Outcomes> = {}
  mkdirSync(target, { recursive: true })

  async function runGroup(round: string, guard: boolean, finish?: (replica: Depot) => Promise<unknown>) {
    await using group = await openNodes(folder, voters, { guard })
    await Promise.all(group.replicas.map((replica) => replica.ready()))

    rounds[round] = await runRound(group.first, round, guard)
    await finish?.(group.first)

    for (const replica of group.replicas) {
      await replica.barrier()
      equal(replica.status.divergences, 0)
    }
  }

  await runGroup('a', false)
  await loseAndRecover(folder)
  await runGroup('b', true, takeSnapshot)

  await runGroup('c', false)
  await loseAndRecover(folder)
  await runGroup('d', true, (replica) => backUp(replica, backupFile))

  const storages = await summarizeStorages(folder)
  const states: States = { storages, backup: await summarizeBackup(backupFile), endMs: Date.now(), rounds }
  writeFileSync(join(target, 'states.json'), `${JSON.stringify(states, null, 2)}\n`)
  archiveDataDirectories(folder, voters, join(target, 'storages.tar.gz'))

  // The backup has the state of a running replica, so this shows that a replay moves the date just as often.
  for (const { inspectionMs } of storages) equal(inspectionMs, states.backup.inspectionMs)

  // Each recovery starts a new series of revisions.
  const [a, b, c, d] = Object.values(rounds).map(({ receipt }) => receipt.firstRevision)
  deepEqual([a === b, b === c, c === d], [false, true, false])

  await checkSnapshot(folder)
  await checkLog(folder)
  await checkServes(unpackStorages(target), states)
  await checkServes(await restoreBackup(target), states)
}

async function takeSnapshot(replica: Depot): Promise<void> {
  const { applied } = replica.status
  replica.admin.tune({ timeouts: { snapshotMs: 1 } })
  await waitUntil(() => (replica.status.stored?.snapshot ?? 0) >= applied)
}

/** Opens node 1's snapshot on its own. It must contain all of the first two rounds, and nothing later. */
async function checkSnapshot(folder: string): Promise<void> {
  await using reader = await readStorage(join(folder, '1'))
  const stored = (await reader.load()) as Stored
  ok(stored.snapshot !== null, 'Node 1 has no snapshot')

  const copy = temporaryFolder('golden')
  await restore(upTo(stored, stored.snapshot.index), join(copy, '1'), {})
  await using group = await openNodes(copy, [1], {})
  const { state, status, admin } = group.first

  const pending = [...admin.timers(), ...admin.effects()].map(({ key }) => key)
  const expected = [
    ...[...pendingTimers, ...openEffects].flatMap((name) => [`a/${name}`, `b/${name}`]),
    ...crowds.map(({ name }) => `b/${name}`),
  ]
  const missing = expected.filter((key) => !pending.includes(key))

  deepEqual(missing, [])
  equal(status.timers.postponed, crowds.length)
  equal(state.settings.keeper, 'b')
  equal(state.parcels.size, 2)
}

/** The entries after node 1's snapshot must have a recovery, and every command with the guard on and off. */
async function checkLog(folder: string): Promise<void> {
  await using reader = await readStorage(join(folder, '1'))
  const { snapshot, start, entries } = (await reader.load()) as Stored

  const groupIds = new Set<string>()
  const logged = new Set<string>()
  let guard: boolean | undefined

  for (const { body } of entries.slice((snapshot?.index ?? 0) - start.index)) {
    if (body.type === 'view') {
      groupIds.add(JSON.stringify(body.group))
      guard = body.guard
    } else if (body.type === 'commands') {
      for (const { name } of commandsOf(body)) logged.add(`${name} with guard ${guard}`)
    }
  }

  const missing = [...depot.functions.reducers.keys()]
    .flatMap((name) => [`${name} with guard true`, `${name} with guard false`])
    .filter((command) => !logged.has(command))

  deepEqual(missing, [])
  equal(groupIds.size, 2)
}
