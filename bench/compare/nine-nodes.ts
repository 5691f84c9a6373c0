// Measures how the processor time of one replica grows with the size of its group.

import { join } from 'node:path'
import type { Row } from '../../scripts/bench/bench.ts'
import type { Measured } from '../support/callers.ts'
import { figure, ratio } from '../support/figures.ts'
import { readCpuMs } from '../support/line-program.ts'
import { Installation } from './installation.ts'
import type { Run } from './run.ts'

/**
 * Both groups get the same load: bursts of 64 writes, at a rate that nine nodes on two processors can keep
 * up.
 */
const inFlight = 64
const burstsPerSecond = 25

export async function measureNineNodes({ shipped, folder, effort, progress }: Run): Promise<Row[]> {
  progress('With three nodes and with nine ...')
  // Nine daemons with real-time priority would leave no processor time for anything else.
  const start = (servers: number) =>
    Installation.start(shipped, join(folder, `${servers} nodes`), { servers, realtime: false })
  await using three = await start(3)
  await using nine = await start(9)
  for (const group of [three, nine]) await group.client.call(`putKeys ${effort.keys / 2}`)
  const fewUs: number[] = []
  const manyUs: number[] = []
  for (let trial = 1; trial <= effort.trials; trial++) {
    fewUs.push(await measureReplica(three, effort.measureMs))
    manyUs.push(await measureReplica(nine, effort.measureMs))
  }
  return [
    ratio('replica_cpu_9_vs_3', manyUs, fewUs),
    figure('replica_cpu_3_us', fewUs, 'µs'),
    figure('replica_cpu_9_us', manyUs, 'µs'),
  ]
}

/** Returns the mean time of a replica for a commit. Node 1 is left out, because it also serves the client. */
async function measureReplica(
  { cluster, servers, client }: Installation,
  milliseconds: number,
): Promise<number> {
  const pids = cluster.servers.slice(1).map((node) => servers.pid(node))
  const sumMs = (): number => pids.reduce((sum, pid) => sum + readCpuMs(pid), 0)
  const beforeMs = sumMs()
  const { count } = await client.call<Measured>(`writeBursts ${inFlight} ${milliseconds} ${burstsPerSecond}`)
  return (1000 * (sumMs() - beforeMs)) / pids.length / (count * inFlight)
}
