// Measures the lock service with many locks held.

import type { Bench, BenchContext, Efforts, Row } from '../scripts/bench/bench.ts'
import { startLockService } from './locks/start.ts'
import { BenchCluster, patientTokenMs } from './support/bench-cluster.ts'
import type { Measured } from './support/callers.ts'
import { diskFolder } from './support/disk-folder.ts'
import { figure, ratio, row } from './support/figures.ts'
import { type LineProgram, schedulingClass } from './support/line-program.ts'
import type { MemoryUse } from './support/replicas/memory-use.ts'

interface Effort {
  readonly trials: number
  readonly warmUpMs: number
  readonly measureMs: number
  readonly sessions: number
  readonly locks: number
}

const efforts: Efforts<Effort> = {
  thorough: { trials: 9, warmUpMs: 10_000, measureMs: 1000, sessions: 10_000, locks: 100_000 },
  quick: { trials: 3, warmUpMs: 2000, measureMs: 500, sessions: 1000, locks: 10_000 },
  smoke: { trials: 1, warmUpMs: 200, measureMs: 100, sessions: 10_000, locks: 100_000 },
}

export const bench: Bench = {
  description: 'lock service: CPU time and memory with 100,000 held locks',
  needsCluster: true,
  async run(context) {
    const effort = efforts[context.effort]
    const folder = diskFolder()
    context.progress('Starting the lock service ...')
    await using cluster = await BenchCluster.start({ corosync: true, tokenMs: patientTokenMs })
    const [node] = (await startLockService(cluster, folder)) as [LineProgram]
    return {
      rows: await manyLocks(node, effort, context),
      versions: { trials: String(effort.trials), scheduling: schedulingClass },
    }
  },
}

/** Measures grants and the memory use, first while no locks are held, and then while many are. */
async function manyLocks(
  node: LineProgram,
  { trials, warmUpMs, measureMs, sessions, locks }: Effort,
  { progress }: BenchContext,
): Promise<Row[]> {
  const grants = async (): Promise<Measured[]> => {
    const measured: Measured[] = []
    for (let trial = 1; trial <= trials; trial++) measured.push(await node.call(`grants ${measureMs}`))
    return measured
  }
  const heapBytes = async (): Promise<number> => (await node.call<MemoryUse>('memoryUseAfterGc')).heap
  progress('Measuring grants while no locks are held ...')
  await node.call(`grants ${warmUpMs}`)
  const emptyBytes = await heapBytes()
  const empty = await grants()
  progress(`Measuring grants while ${sessions} sessions hold ${locks} locks ...`)
  await node.call(`hold ${sessions} ${locks}`)
  await node.call(`grants ${warmUpMs / 2}`)
  const heldBytes = await heapBytes()
  const held = await grants()
  const laterBytes = await heapBytes()
  const cpuUs = (measured: readonly Measured[]): number[] => measured.map((each) => each.cpuUs)
  const p50Us = (measured: readonly Measured[]): number[] => measured.map((each) => each.p50Us)
  return [
    ratio('held_p50_vs_empty', p50Us(held), p50Us(empty)),
    ratio('held_cpu_vs_empty', cpuUs(held), cpuUs(empty)),
    figure('grant_cpu_us', cpuUs(empty), 'µs'),
    figure('held_grant_cpu_us', cpuUs(held), 'µs'),
    row('bytes_per_lock', (heldBytes - emptyBytes) / locks, 'B'),
    row('held_growth_mb', (laterBytes - heldBytes) / 1e6, 'MB'),
  ]
}
