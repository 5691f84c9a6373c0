// Measures fail-over and catching up when nodes are killed. Each system is newly started for this.

import { join } from 'node:path'
import { BenchCluster } from '../support/bench-cluster.ts'
import { connect } from '../support/clients/connect.ts'
import type { LineProgram } from '../support/line-program.ts'
import { type OtherSystem, Servers } from '../support/servers/servers.ts'
import type { Figures } from './loads.ts'
import { Stores } from './stores.ts'

/**
 * Token timeout of Corosync. Corosync excludes a node that was silent for 2.2 times this timeout: 990 ms. etcd's
 * election timeout is similar: 1,000 ms.
 */
const tokenMs = 450

/** Megabytes written while a node is down. Our store holds at most 64 MiB. */
export const megabytes = 60

/** Calls `begin`, and immediately afterwards `end`. Returns the time in ms until `end` has finished. */
async function between(begin: () => Promise<unknown>, end: () => Promise<unknown>): Promise<number> {
  const beginMs = performance.now()
  const [, endMs] = await Promise.all([begin(), end().then(() => performance.now())])
  return endMs - beginMs
}

export async function failuresOf(system: OtherSystem, folder: string): Promise<Figures> {
  await using cluster = await BenchCluster.start({ corosync: false })
  const servers = new Servers(cluster.servers, system, folder).start()
  const client = await servers.connect(cluster)
  const leader = await client.call<number>('leader')
  const others = cluster.servers.filter(({ id }) => id !== leader).map(({ id }) => id)
  const failOverMs = await between(
    () => servers.kill(cluster.node(leader)),
    () => client.call(`untilRecovered ${others.join(' ')}`),
  )
  await client.call(`fill ${others[0]} ${megabytes}`)
  const catchUpMs = await between(
    async () => servers.start([cluster.node(leader)]),
    () => client.call(`untilUpToDate ${leader} ${megabytes}`),
  )
  return { fail_over_ms: failOverMs, catch_up_s: catchUpMs / 1000 }
}

/** Kills the replica of node 1 alone, and later together with the Corosync daemon of this node. */
export async function failuresOfQuorate(
  folder: string,
): Promise<{ readonly inside: Figures; readonly http: Figures }> {
  await using cluster = await BenchCluster.start({ corosync: true, tokenMs })
  const stores = new Stores(cluster, 'durable', join(folder, 'stores'))
  await stores.start(1, 2, 3)
  const client = await connect(cluster, 'quorate')
  const ofProcess = await failOver(stores, client, () => stores.kill(1))
  await stores.start(1)
  const { daemon } = cluster.node(1)
  const ofNode = await failOver(stores, client, () => Promise.all([stores.kill(1), daemon.kill()]))
  await client.call(`fill 2 ${megabytes}`)
  const catchUpMs = await between(
    () => daemon.start().then(() => stores.start(1)),
    () => client.call(`untilUpToDate 1 ${megabytes}`),
  )
  const figures = (place: 0 | 1): Figures => ({
    fail_over_process_ms: ofProcess[place],
    fail_over_ms: ofNode[place],
  })
  return { inside: figures(0), http: { ...figures(1), catch_up_s: catchUpMs / 1000 } }
}

/**
 * Returns the time in ms from the kill until a write succeeds again. The first number is for writes inside the process
 * of node 2, the second for writes over HTTP to nodes 2 and 3.
 */
async function failOver(
  stores: Stores,
  client: LineProgram,
  kill: () => Promise<unknown>,
): Promise<readonly [number, number]> {
  const killed = kill()
  const ended = (): Promise<unknown> => killed
  return Promise.all([
    between(ended, () => stores.node(2).call('untilRecovered')),
    between(ended, () => client.call('untilRecovered 2 3')),
  ])
}
