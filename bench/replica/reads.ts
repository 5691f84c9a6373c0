// Measures linearizable reads: normally, while a host dies, and while the direct channel is blocked. The
// baseline is a second group on the same nodes, whose transport has no direct channel.

import { setTimeout as sleep } from 'node:timers/promises'
import type { CorosyncCluster } from '@quorate/testkit'
import type { BenchContext, Row } from '../../scripts/bench/bench.ts'
import type { Measured } from '../support/callers.ts'
import { figure, ratio, row } from '../support/figures.ts'
import { Members } from '../support/replicas/members.ts'

interface Effort {
  readonly trials: number
  readonly measureMs: number
  /** Time in which the ring recovers from the death of a host. */
  readonly afterCrashMs: number
}

const reader = 2
const others = [1, 3]
const beforeCrashMs = 500

const read = (members: Members, milliseconds: number): Promise<Measured> =>
  members.ask(reader, `read ${milliseconds}`)

export async function measureReads(
  cluster: CorosyncCluster,
  { trials, measureMs, afterCrashMs }: Effort,
  { progress }: BenchContext,
): Promise<Row[]> {
  const direct = new Members(cluster, { group: 'direct' })
  const ring = new Members(cluster, { group: 'ring', direct: false })
  await Promise.all([direct.start(), ring.start()])
  const compare = async (name: string): Promise<Row[]> => {
    const [directUs, ringUs]: [number[], number[]] = [[], []]
    for (const members of [direct, ring]) await read(members, 2 * measureMs)
    // The mean, because a median would hide timeouts that only some reads have.
    for (let trial = 1; trial <= trials; trial++) {
      directUs.push(1e6 / (await read(direct, measureMs)).perSecond)
      ringUs.push(1e6 / (await read(ring, measureMs)).perSecond)
    }
    return [figure(`${name}_mean_us`, directUs, 'µs'), ratio(`${name}_vs_ring`, directUs, ringUs)]
  }
  progress('Reads with and without the direct channel ...')
  const open = await compare('read')
  progress('Reads while a host dies ...')
  const gaps: Measured[][] = []
  // A reader may ask only one of the other voters. So each of them dies once, and the longer gap counts.
  for (const victim of others) {
    const reads = Promise.all([direct, ring].map((members) => read(members, beforeCrashMs + afterCrashMs)))
    await sleep(beforeCrashMs)
    // A dead host is silent. A killed process would close its connections, and so warn the others.
    await cluster.partition([[reader, ...others.filter((id) => id !== victim)]])
    gaps.push(await reads)
    await cluster.heal()
    await cluster.waitForRing([reader, ...others])
    for (const members of [direct, ring]) await members.ask(reader, 'untilComplete')
  }
  const longestGap = (name: string, place: number): Row =>
    row(name, Math.max(...gaps.map((both) => (both[place] as Measured).gapMs)), 'ms')
  progress('Reads while the direct channel is blocked ...')
  await cluster.impair({ traffic: 'direct', lossRatio: 1 })
  const blocked = await compare('read_blocked')
  await Promise.all([direct.end(), ring.end()])
  return [...open, longestGap('read_gap_ms', 0), longestGap('read_gap_ring_ms', 1), ...blocked]
}
