// Runs the services of `quorate serve` as a three-node group in one process. A release uses this group to
// record its golden files, and later versions start the same group on those files to prove that they can
// still read them.

import { join } from 'node:path'
import { JobClient, LockClient, StoreClient } from '@quorate/client'
import { MemoryNetwork } from '@quorate/core'
import { stateAtEnd } from '@quorate/core/internal/tools'
import type { Stored } from '@quorate/core/ports'
import { type OpenNode, openNode } from '@quorate/server'
import { openStorage, readStorage } from '@quorate/storage'
import { timeouts } from '../src/program.test-support.ts'
import { type Services, service } from '../src/serve.ts'

export const group = 'golden'
export const voters = [1, 2, 3]
export const learnerNodeid = 4

/** Access token of the operator `ann`. It is only valid in the golden files. */
export const token = 'golden'

/** Identifies a state. Versions that can share a group must compute the same digest at each index (R13.1). */
export interface StateSummary {
  readonly index: number
  readonly digest: number
}

/** Starts the voters, and a client for each service. Each voter's data directory is `folder/NODEID`. */
export async function openGroup(folder: string) {
  const network = new MemoryNetwork({ nodes: [...voters, learnerNodeid] })
  const nodes = await Promise.all([
    openVoter(network, folder, 1),
    openVoter(network, folder, 2),
    openVoter(network, folder, 3),
  ])
  await Promise.all(nodes.map(({ replica }) => replica.ready()))

  const url = await nodes[0].listen(0)
  const options = { urls: [url], token, ...timeouts }
  const store = new StoreClient(options)
  const locks = new LockClient(options)
  const jobs = new JobClient(options)

  const close = async (): Promise<void> => {
    for (const client of [store, locks, jobs]) await client.close()
    await Promise.all(nodes.map((node) => node.close()))
  }

  return { network, nodes, store, locks, jobs, [Symbol.asyncDispose]: close }
}

export type Group = Awaited<ReturnType<typeof openGroup>>

async function openVoter(
  network: MemoryNetwork,
  folder: string,
  nodeid: number,
): Promise<OpenNode<Services>> {
  const storage = await openStorage({ path: join(folder, `${nodeid}`) })
  const limits = { deadlineMs: timeouts.deadlineMs }
  return openNode(service, { group, voters, transport: network.node(nodeid), storage, limits, log: null })
}

/** Replays a stored log, and summarizes the resulting state. */
export async function summarize(stored: Stored | null): Promise<StateSummary> {
  if (stored === null) throw new Error('The storage is empty')

  const { index, digest } = await stateAtEnd(service.machine, stored)
  return { index, digest }
}

/** Summarizes the state in node 1's data directory under `folder`. */
export async function summarizeStorage(folder: string): Promise<StateSummary> {
  await using reader = await readStorage(join(folder, '1'))
  return await summarize(await reader.load())
}
