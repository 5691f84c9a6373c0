// Shows whether the memory of replicas on three real nodes grows under full load.

import { defaultReplicaLimits } from '@quorate/core/internal'
import { CorosyncCluster } from '@quorate/testkit'
import type { Bench, BenchContext, Efforts } from '../scripts/bench/bench.ts'
import { Samples } from './memory/samples.ts'
import { row } from './support/figures.ts'
import { Members } from './support/replicas/members.ts'

const nodes = [1, 2, 3]
const tokenMs = 1000
const inFlight = 256
const commandBytes = 100
/** Number of loads between two forced garbage collections. */
const collectionInterval = 6

interface Effort {
  readonly minutes: number
  /** Length of a load. Samples are taken between two loads, when nothing is in flight. */
  readonly loadMs: number
  /** Time that V8 needs to optimise the code and to settle its heap size. */
  readonly warmUpMs: number
  readonly warmUpCommits: number
}

/** Number of commits after which the retained log has reached its limit. Until then, replicas grow. */
const commitsUntilFull = Math.ceil(defaultReplicaLimits.retainedBytesMax / commandBytes)

const thorough: Effort = { minutes: 30, loadMs: 5000, warmUpMs: 60_000, warmUpCommits: commitsUntilFull }
const efforts: Efforts<Effort> = {
  thorough,
  quick: { ...thorough, minutes: 2 },
  smoke: { minutes: 0.01, loadMs: 200, warmUpMs: 0, warmUpCommits: 1 },
}

export const bench: Bench = {
  description: 'replicas on three real nodes under full load: whether their memory grows',
  needsCluster: true,
  takesMinutes: true,
  async run({ effort: name, minutes = efforts[name].minutes, progress }) {
    const effort = { ...efforts[name], minutes }
    progress('Starting three nodes ...')
    await using cluster = await CorosyncCluster.start({ nodes: nodes.length, tokenMs })
    const members = new Members(cluster)
    await members.start()
    await warmUp(members, effort, progress)
    const samples = new Samples(cluster, members)
    const perSecond = await measure(members, samples, effort, progress)
    await members.check()
    await members.end()
    return {
      rows: [row('commits_per_s_3x256', perSecond, 'commits/s', 'higher'), ...samples.rows()],
      versions: {},
    }
  },
}

async function warmUp(
  members: Members,
  { loadMs, warmUpMs, warmUpCommits }: Effort,
  progress: BenchContext['progress'],
): Promise<void> {
  progress(`Warming up until ${warmUpMs / 1000} s have passed and ${warmUpCommits} commits are done ...`)
  const beginMs = performance.now()
  let commits = 0
  while (performance.now() - beginMs < warmUpMs || commits < warmUpCommits) {
    commits += ((await members.loadAll(inFlight, loadMs)) * loadMs) / 1000
  }
}

/** Returns the mean number of commits per second. */
async function measure(
  members: Members,
  samples: Samples,
  { minutes, loadMs }: Effort,
  progress: BenchContext['progress'],
): Promise<number> {
  const beginMs = performance.now()
  const rates: number[] = []
  let minute = 0
  let lastReported = 0
  while (minute < minutes) {
    await samples.take(minute)
    if (rates.length % collectionInterval === 0) await samples.takeCollected(minute)
    rates.push(await members.loadAll(inFlight, loadMs))
    minute = (performance.now() - beginMs) / 60_000
    if (minute < lastReported + 1) continue
    lastReported = Math.floor(minute)
    progress(`Minute ${lastReported} of ${minutes}: ${rates.at(-1)?.toFixed()} commits/s; ${samples.latest}`)
  }
  await samples.take(minute)
  await samples.takeCollected(minute)
  return rates.reduce((sum, each) => sum + each, 0) / rates.length
}
