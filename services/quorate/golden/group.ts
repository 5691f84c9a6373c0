// The group of `quorate serve` that writes the golden files, and that later runs on them.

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
/** Access token of the operator `ann`. Only the golden files know it. */
export const token = 'golden'

/** Starts the three voters. Each has its storage in the folder with its node id. */
export async function openGroup(folder: string) {
  const network = new MemoryNetwork({ nodes: [...voters, 4] })
  const open = async (nodeid: number): Promise<OpenNode<Services>> => {
    const storage = await openStorage({ path: join(folder, `${nodeid}`) })
    const limits = { deadlineMs: timeouts.deadlineMs }
    return openNode(service, { group, voters, transport: network.node(nodeid), storage, limits, log: null })
  }
  const nodes = await Promise.all([open(1), open(2), open(3)])
  await Promise.all(nodes.map(({ replica }) => replica.ready()))
  const options = { urls: [await nodes[0].listen(0)], token, ...timeouts }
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

/** Applies the stored log. Versions that can share a group must compute the same digest (R13.1). */
export async function summarize(stored: Stored | null): Promise<{ index: number; digest: number }> {
  if (stored === null) throw new Error('The storage is empty')
  const { index, digest } = await stateAtEnd(service.machine, stored)
  return { index, digest }
}

/** Applies the log that node 1 has stored in `folder`. */
export async function summarizeStorage(folder: string): ReturnType<typeof summarize> {
  await using reader = await readStorage(join(folder, '1'))
  return await summarize(await reader.load())
}
