// Compares the lock service with etcd, and measures it with many locks held. docs/performance.md explains the figures.

import { join } from 'node:path'
import type { Bench, BenchContext, Efforts, Row } from '../scripts/bench/bench.ts'
import { startFloor, startLockService } from './locks/start.ts'
import { BenchCluster, patientTokenMs } from './support/bench-cluster.ts'
import type { Measured } from './support/callers.ts'
import { connect } from './support/clients/connect.ts'
import { packageVersion, requirePackages } from './support/compile.ts'
import { diskFolder } from './support/disk-folder.ts'
import { figure, ratio, row } from './support/figures.ts'
import { type LineProgram, schedulingClass } from './support/line-program.ts'
import type { MemoryUse } from './support/replicas/memory-use.ts'
import { etcd } from './support/servers/etcd.ts'
import { Servers } from './support/servers/servers.ts'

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
  description: 'lock service: acquiring and handing over a lock, compared with etcd; 100,000 held locks',
  needsCluster: true,
  async run(context) {
    const effort = efforts[context.effort]
    requirePackages([...etcd.packages, 'gcc', 'libc6-dev'])
    const folder = diskFolder()
    context.progress('Starting the lock service and etcd ...')
    await using own = await BenchCluster.start({ corosync: true, tokenMs: patientTokenMs })
    const [node] = (await startLockService(own, join(folder, 'locks'))) as [LineProgram]
    return {
      rows: [
        ...(await compareWithEtcd(own, folder, effort, context)),
        ...(await manyLocks(node, effort, context)),
      ],
      versions: {
        trials: String(effort.trials),
        etcd: packageVersion('etcd-server'),
        scheduling: schedulingClass,
      },
    }
  },
}

/** Medians of one trial, in µs. */
interface Medians {
  /** Time to acquire and release a lock that nobody else wants. */
  readonly acquireUs: number
  readonly handOverUs: number
}

/** Measures one client of each service in turn. The other services are idle meanwhile. */
async function compareWithEtcd(
  own: BenchCluster,
  folder: string,
  { trials, warmUpMs, measureMs }: Effort,
  { progress }: BenchContext,
): Promise<Row[]> {
  await using other = await BenchCluster.start({ corosync: false })
  const servers = new Servers(other.servers, etcd, join(folder, 'etcd')).start()
  const clients = [await connect(own, 'quorate'), await servers.connect(other), await startFloor(own, folder)]
  const measureClient = async (client: LineProgram, milliseconds: number): Promise<Medians> => ({
    acquireUs: (await client.call<Measured>(`uncontended ${milliseconds}`)).p50Us,
    handOverUs: await client.call<number>(`handOver ${milliseconds}`),
  })
  progress('Warming up ...')
  for (const client of clients) await measureClient(client, warmUpMs / 2)
  const medians: Medians[][] = clients.map(() => [])
  for (let trial = 1; trial <= trials; trial++) {
    progress(`One client of each service, trial ${trial} of ${trials} ...`)
    for (const [place, client] of clients.entries())
      medians[place]?.push(await measureClient(client, measureMs))
  }
  return [
    ...compared('acquire_release', medians, 'acquireUs'),
    ...compared('hand_over', medians, 'handOverUs'),
  ]
}

/** @param medians three lists with one item per trial: for our service, etcd and the minimal lock service floor.c */
function compared(name: string, medians: readonly (readonly Medians[])[], of: keyof Medians): Row[] {
  const [own, other, floor] = medians.map((trials) => trials.map((trial) => trial[of])) as [
    number[],
    number[],
    number[],
  ]
  return [
    ratio(`${name}_vs_etcd`, own, other),
    ratio(`${name}_floor_vs_etcd`, floor, other),
    figure(`${name}_us`, own, 'µs'),
    figure(`${name}_etcd_us`, other, 'µs'),
    figure(`${name}_floor_us`, floor, 'µs'),
  ]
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
  const [emptyBytes, empty] = [await heapBytes(), await grants()]
  progress(`Measuring grants while ${sessions} sessions hold ${locks} locks ...`)
  await node.call(`hold ${sessions} ${locks}`)
  await node.call(`grants ${warmUpMs / 2}`)
  const [heldBytes, held] = [await heapBytes(), await grants()]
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
