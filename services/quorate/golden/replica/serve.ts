// Checks that three nodes can carry on from a bare replica's golden data.

import { deepEqual, equal } from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { openBackup, restore } from '@quorate/storage'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { waitUntil } from '@quorate/test-support/wait-until'
import {
  abandonOnce,
  chargeOnce,
  crowds,
  type Outcomes,
  openEffects,
  parcelOf,
  pendingTimers,
} from './activity.ts'
import { clockFrom, type Depot, openNodes, type StateSummary, voters } from './group.ts'
import { dayMs } from './machine.ts'

/** The contents of `states.json`. */
export interface States {
  /** The state in each voter's data directory. */
  readonly storages: readonly StateSummary[]

  readonly backup: StateSummary

  /** The time of day at which the recording ended. */
  readonly endMs: number

  /** The outcomes of each round, in the order of the rounds. */
  readonly rounds: Readonly<Record<string, Outcomes>>
}

/** Unpacks the data directories of a golden folder, and returns the temporary folder that contains them. */
export function unpackStorages(golden: string): string {
  const folder = temporaryFolder('golden')
  execFileSync('tar', ['-xzf', join(golden, 'storages.tar.gz'), '-C', folder])
  return folder
}

/** Like `unpackStorages`, but restores the backup as the data directory of node 1. */
export async function restoreBackup(golden: string): Promise<string> {
  const folder = temporaryFolder('golden')
  const { stored, close } = await openBackup(join(golden, 'backup'))
  await restore(stored, join(folder, '1'), {}).finally(close)
  return folder
}

/** Starts the group three days after the recording, whatever today's date is. */
export async function checkServes(folder: string, states: States): Promise<void> {
  await using group = await openNodes(folder, voters, { clock: clockFrom(states.endMs + 3 * dayMs) })
  await Promise.all(group.replicas.map((replica) => replica.ready()))

  for (const replica of group.replicas) await checkData(replica, states)
  await checkPendingWork(group.first, states)

  for (const replica of group.replicas) {
    await replica.barrier()
    equal(replica.status.divergences, 0)
  }
}

async function checkData(replica: Depot, { rounds, backup }: States): Promise<void> {
  const names = Object.keys(rounds)
  const { parcels, settings, inspection, income } = await replica.read((state) => state)

  deepEqual(settings, { fee: 1 + names.length, keeper: names.at(-1) })
  equal(inspection.getTime(), backup.inspectionMs)
  equal(parcels.size, names.length)

  for (const [round, { receipt, refusal }] of Object.entries(rounds)) {
    deepEqual([...parcels.where('shelf', `${round}/high`)], [[`${round}/kept`, parcelOf(round, 'high')]])
    deepEqual(await chargeOnce(replica, round), receipt)
    deepEqual(await abandonOnce(replica, round), refusal)
  }
  equal(await replica.read((state) => state.income), income)
}

async function checkPendingWork(replica: Depot, { rounds, endMs }: States): Promise<void> {
  const names = Object.keys(rounds)
  const inAllRounds = (keys: string[]) => names.flatMap((round) => keys.map((key) => `${round}/${key}`))

  const waitForRuns = async (keys: string[]): Promise<void> => {
    const hasRun = (key: string) => (replica.state.runs.get(key)?.timeOfDay ?? 0) > endMs + dayMs
    await waitUntil(
      () => keys.every(hasRun),
      () => `These have not run: ${keys.filter((key) => !hasRun(key))}`,
    )
  }

  await waitForRuns(inAllRounds(pendingTimers))

  await replica.submit.makeRoom()
  await waitForRuns(crowds.map(({ name }) => `${names.at(-1)}/${name}`))

  replica.perform({ mail: async (key) => key, call: async (key) => key })
  await waitForRuns(inAllRounds(openEffects))
  for (const key of inAllRounds(openEffects)) {
    deepEqual(replica.state.runs.get(key)?.detail, { status: 'done', result: key })
  }
}
