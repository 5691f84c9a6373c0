// Starts all systems, warms them up, and then measures one at a time, while the others are idle.

import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import type { BenchContext } from '../../scripts/bench/bench.ts'
import { startLockService } from '../locks/start.ts'
import { BenchCluster, patientTokenMs } from '../support/bench-cluster.ts'
import { connect } from '../support/clients/connect.ts'
import type { Command, LineProgram } from '../support/line-program.ts'
import { etcd } from '../support/servers/etcd.ts'
import { Servers } from '../support/servers/servers.ts'
import { zookeeper } from '../support/servers/zookeeper.ts'
import { Limits, type Raw } from './limits.ts'
import { type Effort, type Figures, type SystemName, underLoads, warmUp } from './loads.ts'
import { Stores } from './stores.ts'

/** All figures of one trial, in which each system is measured once. */
export type Trial = Readonly<Record<SystemName, Figures>> & { readonly raw: Raw }

const lockServices = ['http', 'grpc', 'etcd', 'zookeeper'] as const

/** @param peer command that runs the compiled `peer.c` */
export async function steadyTrials(
  peer: Command,
  folder: string,
  effort: Effort,
  { progress }: BenchContext,
): Promise<Trial[]> {
  mkdirSync(folder)
  progress('Starting etcd, ZooKeeper and Quorate ...')
  await using etcdCluster = await BenchCluster.start({ corosync: false })
  const etcdServers = new Servers(etcdCluster.servers, etcd, join(folder, 'etcd')).start()
  const etcdClient = await etcdServers.connect(etcdCluster)
  await using zookeeperCluster = await BenchCluster.start({ corosync: false })
  const zookeeperServers = new Servers(zookeeperCluster.servers, zookeeper, join(folder, 'zookeeper')).start()
  const zookeeperClient = await zookeeperServers.connect(zookeeperCluster)
  await using own = await BenchCluster.start({ corosync: true, tokenMs: patientTokenMs })
  const [durable, volatile] = [
    new Stores(own, 'durable', join(folder, 'stores')),
    new Stores(own, 'volatile'),
  ]
  await durable.start(1, 2, 3)
  await volatile.start(1, 2, 3)
  await startLockService(own, join(folder, 'locks'))
  const limits = await Limits.start(own, peer, folder)
  const programs: Readonly<Record<SystemName, LineProgram>> = {
    inside: durable.node(1),
    http: await connect(own, 'quorate'),
    grpc: await connect(own, 'grpc'),
    etcd: etcdClient,
    zookeeper: zookeeperClient,
    volatile: volatile.node(1),
  }
  progress('Warming up ...')
  for (const program of Object.values(programs)) await warmUp(program, effort)
  for (const name of lockServices) {
    await programs[name].call(`uncontended ${effort.warmUpMs / 2}`)
    await programs[name].call(`handOver ${effort.warmUpMs / 10}`)
  }
  const trials: Trial[] = []
  for (let trial = 1; trial <= effort.trials; trial++) {
    progress(`Under load, trial ${trial} of ${effort.trials} ...`)
    const figures: Partial<Record<SystemName, Figures>> = {}
    for (const [name, program] of Object.entries(programs))
      figures[name as SystemName] = await underLoads(program, effort)
    for (const name of lockServices) {
      await programs[name].call(`handOver ${effort.wakeMs}`)
      const handOverUs = await programs[name].call<number>(`handOver ${effort.measureMs}`)
      figures[name] = { ...figures[name], hand_over_us: handOverUs }
    }
    trials.push({ ...(figures as Record<SystemName, Figures>), raw: await limits.measure(effort.measureMs) })
  }
  return trials
}
