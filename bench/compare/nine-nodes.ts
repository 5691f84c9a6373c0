// Measures how the CPU time of one replica grows with the size of its group.

import { join } from 'node:path'
import type { Row } from '../../scripts/bench/bench.ts'
import type { CallStats } from '../support/callers.ts'
import { readCpuMs } from '../support/cpu-time.ts'
import { medianRow, ratioRow } from '../support/results.ts'
import { Installation } from './installation.ts'
import type { Run } from './run.ts'

// Both groups get the same load, at a rate that nine nodes on two cores can sustain.
const writesPerBurst = 64
const burstsPerSecond = 25

export async function measureNineNodes({ shipped, folder, effort, progress }: Run): Promise<Row[]> {
  progress('With three nodes and with nine ...')

  // Nine daemons with real-time priority would leave no CPU time for anything else.
  const start = (servers: number) =>
    Installation.start(shipped, join(folder, `${servers} nodes`), { servers, realtime: false })
  await using threeNodes = await start(3)
  await using nineNodes = await start(9)

  for (const group of [threeNodes, nineNodes]) await group.client.call(`putKeys ${effort.keys / 2}`)

  const threeNodesUs: number[] = []
  const nineNodesUs: number[] = []
  for (let trial = 1; trial <= effort.trials; trial++) {
    threeNodesUs.push(await measureCpuPerCommitUs(threeNodes, effort.measureMs))
    nineNodesUs.push(await measureCpuPerCommitUs(nineNodes, effort.measureMs))
  }

  return [
    ratioRow('replica_cpu_9_vs_3', nineNodesUs, threeNodesUs),
    medianRow('replica_cpu_3_us', threeNodesUs, 'µs'),
    medianRow('replica_cpu_9_us', nineNodesUs, 'µs'),
  ]
}

/** Returns the mean over all replicas except the one on node 1, which also serves the client. */
async function measureCpuPerCommitUs(
  { cluster, servers, client }: Installation,
  durationMs: number,
): Promise<number> {
  const pids = cluster.servers.slice(1).map((node) => servers.pid(node))
  const readTotalCpuMs = (): number => pids.reduce((sum, pid) => sum + readCpuMs(pid), 0)

  const cpuBeforeMs = readTotalCpuMs()
  const bursts = await client.call<CallStats>(
    `writeBursts ${writesPerBurst} ${durationMs} ${burstsPerSecond}`,
  )
  const cpuUs = 1000 * (readTotalCpuMs() - cpuBeforeMs)

  const commits = bursts.count * writesPerBurst
  return cpuUs / pids.length / commits
}
