// Runs three bare replicas of the golden machine in one process, and summarizes the data that they store.

import { join } from 'node:path'
import { type Clock, MemoryNetwork, openReplica, type Replica, type ReplicaOptions } from '@quorate/core'
import { stateAtEnd } from '@quorate/core/internal/tools'
import type { Stored } from '@quorate/core/ports'
import { openBackup, openStorage, readStorage } from '@quorate/storage'
import { depot } from './machine.ts'

export const voters = [1, 2, 3]

export type Depot = Replica<typeof depot>
type GroupOptions = Pick<ReplicaOptions, 'guard' | 'clock'>

export interface Group extends AsyncDisposable {
  readonly first: Depot
  readonly replicas: readonly Depot[]
}

/** Starts some of the voters, and does not wait for a quorum. Each one's data directory is `folder/NODEID`. */
export async function openNodes(folder: string, nodeids: number[], options: GroupOptions): Promise<Group> {
  const network = new MemoryNetwork({ nodes: voters })
  const replicas: Depot[] = []

  const close = async (): Promise<void> => {
    await Promise.all(replicas.map((replica) => replica.close()))
  }

  try {
    for (const nodeid of nodeids) {
      const storage = await openStorage({ path: join(folder, `${nodeid}`) })
      const ports = { transport: network.node(nodeid), storage }

      // Fast ticks let the crowds grow quickly.
      // The high limit keeps a slow host from taking a snapshot because of the time that the entries took.
      const bounds = { timeouts: { tickMs: 5 }, limits: { retainedEntriesMax: 2, logBytesMax: 2 ** 30 } }
      replicas.push(
        await openReplica({ machine: depot, group: 'golden', voters, ...ports, ...bounds, ...options }),
      )
    }
  } catch (error) {
    await close()
    throw error
  }

  return { first: replicas[0] as Depot, replicas, [Symbol.asyncDispose]: close }
}

/** Returns a running clock whose time of day starts at `wallMs`. */
export function clockFrom(wallMs: number): Clock {
  const aheadMs = wallMs - Date.now()

  return {
    monotonicMs: () => performance.now(),
    wallMs: () => Date.now() + aheadMs,

    setTimer(delayMs, fire) {
      const dueMs = performance.now() + delayMs
      let timeout: NodeJS.Timeout

      // `setTimeout` can fire early, and cannot wait for years.
      const wait = (): void => {
        const waitMs = Math.min(Math.max(0, dueMs - performance.now()), 60_000)
        timeout = setTimeout(() => (performance.now() < dueMs ? wait() : fire()), waitMs)
      }

      wait()
      return () => clearTimeout(timeout)
    },
  }
}

/** Identifies the state at the end of a log. The inspection's date is the one that commands move in place. */
export interface StateSummary {
  readonly index: number
  readonly digest: number
  readonly inspectionMs: number
}

async function summarize(stored: Stored | null): Promise<StateSummary> {
  if (stored === null) throw new Error('The storage is empty')

  const { index, digest, state } = await stateAtEnd(depot, stored)
  return { index, digest, inspectionMs: (state as Depot['state']).inspection.getTime() }
}

/** Replays the data directory of each voter under `folder`. */
export async function summarizeStorages(folder: string): Promise<StateSummary[]> {
  const summaries: StateSummary[] = []
  for (const nodeid of voters) {
    await using reader = await readStorage(join(folder, `${nodeid}`))
    summaries.push(await summarize(await reader.load()))
  }
  return summaries
}

export async function summarizeBackup(file: string): Promise<StateSummary> {
  const { stored, close } = await openBackup(file)
  return summarize(stored).finally(close)
}
