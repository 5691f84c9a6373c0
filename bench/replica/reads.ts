// Measures linearizable reads in normal operation, while a host dies, and while the direct channel is
// blocked. The direct channel lets replicas talk to each other without going through Corosync's ring. The
// baseline is a second group on the same nodes that has only the ring.

import { setTimeout as sleep } from 'node:timers/promises'
import type { CorosyncCluster } from '@quorate/testkit'
import type { BenchContext, Row } from '../../scripts/bench/bench.ts'
import type { CallStats } from '../support/callers.ts'
import { Members } from '../support/replicas/members.ts'
import { medianRow, ratioRow, row } from '../support/results.ts'

interface Effort {
  readonly trials: number
  readonly measureMs: number

  /** Long enough for the ring to recover from the death of a host. */
  readonly afterCrashMs: number
}

interface Groups {
  readonly direct: Members
  readonly ring: Members
}

const readerId = 2
const otherIds = [1, 3]
const beforeCrashMs = 500

export async function measureReads(
  cluster: CorosyncCluster,
  effort: Effort,
  { progress }: BenchContext,
): Promise<Row[]> {
  const groups: Groups = {
    direct: new Members(cluster, { group: 'direct' }),
    ring: new Members(cluster, { group: 'ring', direct: false }),
  }
  await Promise.all([groups.direct.start(), groups.ring.start()])

  progress('Reads with and without the direct channel ...')
  const normalRows = await compareLatency('read', groups, effort)

  progress('Reads while a host dies ...')
  const gapRows = await measureGaps(cluster, groups, effort)

  progress('Reads while the direct channel is blocked ...')
  await cluster.impair({ traffic: 'direct', lossRatio: 1 })
  const blockedRows = await compareLatency('read_blocked', groups, effort)

  await Promise.all([groups.direct.stop(), groups.ring.stop()])
  return [...normalRows, ...gapRows, ...blockedRows]
}

async function compareLatency(
  name: string,
  { direct, ring }: Groups,
  { trials, measureMs }: Effort,
): Promise<Row[]> {
  const warmUpMs = 2 * measureMs
  await readFor(direct, warmUpMs)
  await readFor(ring, warmUpMs)

  const directUs: number[] = []
  const ringUs: number[] = []
  for (let trial = 1; trial <= trials; trial++) {
    directUs.push(await measureMeanLatencyUs(direct, measureMs))
    ringUs.push(await measureMeanLatencyUs(ring, measureMs))
  }

  return [medianRow(`${name}_mean_us`, directUs, 'µs'), ratioRow(`${name}_vs_ring`, directUs, ringUs)]
}

/** Uses the mean because a median would hide timeouts that affect only a few reads. */
async function measureMeanLatencyUs(members: Members, durationMs: number): Promise<number> {
  const { perSecond } = await readFor(members, durationMs)
  return 1e6 / perSecond
}

/**
 * Measures how long reads stall when another host dies. The reader may depend on just one of the other
 * voters, so each of them dies once and the longer gap is reported.
 */
async function measureGaps(
  cluster: CorosyncCluster,
  { direct, ring }: Groups,
  { afterCrashMs }: Effort,
): Promise<Row[]> {
  const durationMs = beforeCrashMs + afterCrashMs
  let directGapMs = 0
  let ringGapMs = 0

  for (const victimId of otherIds) {
    const reading = Promise.all([readFor(direct, durationMs), readFor(ring, durationMs)])
    await sleep(beforeCrashMs)

    // A partition is as silent as a dead host, whereas a killed process would warn its peers by closing its
    // connections.
    const survivorIds = [readerId, ...otherIds.filter((id) => id !== victimId)]
    await cluster.partition([survivorIds])

    const [directStats, ringStats] = await reading
    directGapMs = Math.max(directGapMs, directStats.gapMs)
    ringGapMs = Math.max(ringGapMs, ringStats.gapMs)

    await cluster.heal()
    await cluster.waitForRing([readerId, ...otherIds])
    await direct.call(readerId, 'untilComplete')
    await ring.call(readerId, 'untilComplete')
  }

  return [row('read_gap_ms', directGapMs, 'ms'), row('read_gap_ring_ms', ringGapMs, 'ms')]
}

function readFor(members: Members, durationMs: number): Promise<CallStats> {
  return members.call(readerId, `read ${durationMs}`)
}
