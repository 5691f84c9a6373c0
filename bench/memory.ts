// Looks for memory leaks in replicas on three real nodes. It applies full load in rounds, and samples the
// memory between rounds, when nothing is in flight.

import { defaultReplicaLimits } from '@quorate/core/internal'
import { CorosyncCluster } from '@quorate/testkit'
import type { Bench, BenchContext, Efforts } from '../scripts/bench/bench.ts'
import { Samples } from './memory/samples.ts'
import { Members } from './support/replicas/members.ts'
import { row } from './support/results.ts'

const nodeCount = 3
const tokenMs = 1000
const inFlight = 256
const commandBytes = 100
const roundsPerForcedGc = 6

interface Effort {
  readonly minutes: number
  readonly roundMs: number

  /** Time that V8 needs to optimise the code and to settle its heap size. */
  readonly warmUpMs: number

  readonly warmUpCommits: number
}

/** Replicas should grow until the retained log reaches its size limit, which takes this many commits. */
const commitsUntilLogIsFull = Math.ceil(defaultReplicaLimits.retainedBytesMax / commandBytes)

const thorough: Effort = {
  minutes: 30,
  roundMs: 5000,
  warmUpMs: 60_000,
  warmUpCommits: commitsUntilLogIsFull,
}
const efforts: Efforts<Effort> = {
  thorough,
  quick: { ...thorough, minutes: 2 },
  smoke: { minutes: 0.01, roundMs: 200, warmUpMs: 0, warmUpCommits: 1 },
}

export const bench: Bench = {
  description: 'replicas on three real nodes under full load: whether their memory grows',
  needsCluster: true,
  takesMinutes: true,

  // A check for leaks, whose result is only compared with its goal.
  published: {},

  async run({ effort: effortName, minutes = efforts[effortName].minutes, progress }) {
    const effort = { ...efforts[effortName], minutes }

    progress('Starting three nodes ...')
    await using cluster = await CorosyncCluster.start({ nodes: nodeCount, tokenMs })
    const members = new Members(cluster)
    await members.start()

    await warmUp(members, effort, progress)
    const samples = new Samples(cluster, members)
    const perSecond = await sampleUnderLoad(members, samples, effort, progress)

    await members.checkConsistency()
    await members.stop()
    return {
      rows: [row('commits_per_s_3x256', perSecond, 'commits/s', 'higher'), ...samples.rows()],
      versions: {},
    }
  },
}

async function warmUp(
  members: Members,
  { roundMs, warmUpMs, warmUpCommits }: Effort,
  progress: BenchContext['progress'],
): Promise<void> {
  progress(`Warming up until ${warmUpMs / 1000} s have passed and ${warmUpCommits} commits are done ...`)

  const startMs = performance.now()
  let commits = 0
  while (performance.now() - startMs < warmUpMs || commits < warmUpCommits) {
    const perSecond = await members.measureTotalRate(inFlight, roundMs)
    commits += (perSecond * roundMs) / 1000
  }
}

/** Returns the mean number of commits per second. */
async function sampleUnderLoad(
  members: Members,
  samples: Samples,
  { minutes, roundMs }: Effort,
  progress: BenchContext['progress'],
): Promise<number> {
  const startMs = performance.now()
  const rates: number[] = []
  let minute = 0
  let reportedMinute = 0

  for (let round = 0; minute < minutes; round++) {
    await samples.recordResident(minute)
    if (round % roundsPerForcedGc === 0) await samples.recordHeapAfterGc(minute)

    const perSecond = await members.measureTotalRate(inFlight, roundMs)
    rates.push(perSecond)

    minute = (performance.now() - startMs) / 60_000
    if (minute >= reportedMinute + 1) {
      reportedMinute = Math.floor(minute)
      progress(`Minute ${reportedMinute} of ${minutes}: ${perSecond.toFixed()} commits/s; ${samples.latest}`)
    }
  }

  await samples.recordResident(minute)
  await samples.recordHeapAfterGc(minute)
  return rates.reduce((sum, rate) => sum + rate, 0) / rates.length
}
