// The systems that are compared, and the loads that each of them gets.

import type { Row } from '../../scripts/bench/bench.ts'
import type { Measured } from '../support/callers.ts'
import type { LineProgram } from '../support/line-program.ts'

export interface Effort {
  readonly trials: number
  readonly warmUpMs: number
  readonly measureMs: number
  /** Time to warm up again. A system that was idle while others were measured is slow for a second or two. */
  readonly wakeMs: number
}

interface Load {
  readonly inFlight: number
  /** Number of reads among ten operations. The others are writes. */
  readonly readsInTen: number
  readonly bytes: number
}

const write = (inFlight: number, bytes = 100): Load => ({ inFlight, readsInTen: 0, bytes })
const read = (inFlight: number): Load => ({ inFlight, readsInTen: 10, bytes: 100 })

/** Loads with one caller measure the latency. Loads with several callers measure the throughput. */
const loads = {
  write_1_p50_us: write(1),
  write_16_per_s: write(16),
  write_64_per_s: write(64),
  write_256_per_s: write(256),
  read_1_p50_us: read(1),
  read_64_per_s: read(64),
  mix_64_per_s: { inFlight: 64, readsInTen: 9, bytes: 100 },
  // Corosync carries the most bytes per second with one megabyte in flight: here, 1000 writes of 1000 bytes. This load
  // runs last, so that the other loads read small values.
  write_1kb_per_s: write(1000, 1000),
} as const satisfies Readonly<Record<string, Load>>

/** Figures that come from events instead of loads. */
type Event = 'hand_over_us' | 'fail_over_process_ms' | 'fail_over_ms' | 'catch_up_s'

export type FigureName = keyof typeof loads | Event

/** Figures of one system in one trial. Not every system has every figure. */
export type Figures = Readonly<Partial<Record<FigureName, number>>>

const run = (program: LineProgram, { inFlight, readsInTen, bytes }: Load, ms: number): Promise<Measured> =>
  program.call(`load ${inFlight} ${readsInTen} ${bytes} ${ms}`)

/** Lets V8 and the Java virtual machine optimise the code. They need about ten thousand calls. */
export async function warmUp(program: LineProgram, { warmUpMs }: Effort): Promise<void> {
  await run(program, loads.write_256_per_s, warmUpMs / 2)
  await run(program, loads.mix_64_per_s, warmUpMs / 4)
  await run(program, loads.write_1_p50_us, warmUpMs)
}

export async function underLoads(program: LineProgram, { wakeMs, measureMs }: Effort): Promise<Figures> {
  await run(program, loads.write_1_p50_us, wakeMs)
  const figures: Record<string, number> = {}
  for (const [name, load] of Object.entries(loads)) {
    await run(program, load, measureMs / 2)
    const { p50Us, perSecond } = await run(program, load, measureMs)
    figures[name] = load.inFlight === 1 ? p50Us : perSecond
  }
  return figures
}

/** Derives the unit from a figure's name. */
export function unitOf(name: string): Pick<Row, 'unit' | 'better'> {
  if (name.includes('megabytes')) return { unit: 'MB/s', better: 'higher' }
  if (name.endsWith('_per_s')) return { unit: '/s', better: 'higher' }
  return { unit: name.endsWith('_us') ? 'µs' : name.endsWith('_ms') ? 'ms' : 's', better: 'lower' }
}

/** Title of each system in tables and plots. The names of its rows begin with its key, as in `etcd_write_1_p50_us`. */
export const systems = {
  inside: 'ours, within the program',
  http: 'ours, over HTTP',
  grpc: "ours, with etcd's client",
  etcd: 'etcd',
  zookeeper: 'ZooKeeper',
  volatile: 'ours without a disk, within the program',
} as const

export type SystemName = keyof typeof systems
