// Measures whether the lock service grants locks more slowly while many are held, and how much memory a held
// lock takes.

import type { Bench, BenchContext, Efforts, Row } from '../scripts/bench/bench.ts'
import { startLockService } from './locks/start.ts'
import { BenchmarkCluster, relaxedTokenMs } from './support/bench-cluster.ts'
import type { CallStats } from './support/callers.ts'
import { createDiskFolder } from './support/disk-folder.ts'
import { type LineProgram, schedulingClass } from './support/line-program.ts'
import type { MemoryUse } from './support/replicas/memory-use.ts'
import { medianRow, pluck, ratioRow, row } from './support/results.ts'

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

  published: {
    held_cpu_vs_empty: 'CPU time for a grant in µs, while 100,000 locks are held and while none is',
  },

  async run(context) {
    const effort = efforts[context.effort]
    const folder = createDiskFolder()

    context.progress('Starting the lock service ...')
    await using cluster = await BenchmarkCluster.start({ corosync: true, tokenMs: relaxedTokenMs })
    const [node] = (await startLockService(cluster, folder)) as [LineProgram]

    return {
      rows: await compareEmptyAndHeld(node, effort, context),
      versions: { trials: String(effort.trials), scheduling: schedulingClass },
    }
  },
}

async function compareEmptyAndHeld(
  node: LineProgram,
  effort: Effort,
  { progress }: BenchContext,
): Promise<Row[]> {
  const { warmUpMs, sessions, locks } = effort

  progress('Measuring grants while no locks are held ...')
  await node.call(`grants ${warmUpMs}`)
  const emptyBytes = await measureHeapBytes(node)
  const empty = await measureGrants(node, effort)

  progress(`Measuring grants while ${sessions} sessions hold ${locks} locks ...`)
  await node.call(`hold ${sessions} ${locks}`)
  await node.call(`grants ${warmUpMs / 2}`)
  const heldBytes = await measureHeapBytes(node)
  const held = await measureGrants(node, effort)
  const finalBytes = await measureHeapBytes(node)

  return [
    ratioRow('held_p50_vs_empty', pluck(held, 'p50Us'), pluck(empty, 'p50Us')),
    ratioRow('held_cpu_vs_empty', pluck(held, 'cpuUs'), pluck(empty, 'cpuUs')),
    medianRow('grant_cpu_us', pluck(empty, 'cpuUs'), 'µs'),
    medianRow('held_grant_cpu_us', pluck(held, 'cpuUs'), 'µs'),
    row('bytes_per_lock', (heldBytes - emptyBytes) / locks, 'B'),
    row('held_growth_mb', (finalBytes - heldBytes) / 1e6, 'MB'),
  ]
}

async function measureGrants(node: LineProgram, { trials, measureMs }: Effort): Promise<CallStats[]> {
  const stats: CallStats[] = []
  for (let trial = 1; trial <= trials; trial++) {
    stats.push(await node.call(`grants ${measureMs}`))
  }
  return stats
}

async function measureHeapBytes(node: LineProgram): Promise<number> {
  const { heap } = await node.call<MemoryUse>('memoryUseAfterGc')
  return heap
}
