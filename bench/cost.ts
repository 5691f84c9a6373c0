// Compares the CPU time of a call in this working tree with that in another commit.
//
// Results on a cluster vary by 20 %, which hides any small gain. Here, each build runs three nodes and a
// client in one process, without Corosync or a disk. The two processes of a pair run at the same time on one
// core, so that whatever slows down the host slows down both. They take turns at starting first, because the
// second one tends to be slower.

import { spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { UsageError } from '@quorate/server/internal/command-line'
import { buildCommit, type CommitBuild, findCommit } from '@quorate/test-support/build-commit'
import { root } from '@quorate/test-support/workspace'
import type { Bench, Row } from '../scripts/bench/bench.ts'
import type { WorkloadName } from './cost/workloads.ts'
import { LineProgram } from './support/line-program.ts'
import { divideTrials, medianRow } from './support/results.ts'

/** Number of measured calls, which is enough to include several snapshots. */
const callsByWorkload: Readonly<Record<WorkloadName, number>> = {
  put: 60_000,
  lock: 20_000,
  command: 400_000,
}

/** `scale` multiplies the numbers of calls. */
const efforts = {
  thorough: { pairs: 10, scale: 1 },
  quick: { pairs: 4, scale: 1 },
  smoke: { pairs: 1, scale: 0.01 },
}

/** Number of calls that warm up a process, as a fraction of the measured ones. */
const warmUpFraction = 0.5

/** The options with which the Debian package starts Node.js. Unlike `serve`, we do not call `limitGarbage`. */
const runtimeOptions = ['--max-semi-space-size=16', '--no-memory-reducer']

const workloadNames = Object.keys(callsByWorkload) as WorkloadName[]

export const bench: Bench = {
  description:
    'CPU time of a call through three nodes in one process, compared with --against or with itself',
  parts: workloadNames,
  takesCommit: true,

  // The result depends on the commit that it is compared with, so it belongs in a commit message.
  published: {},

  async run({ effort, against, selects, progress }) {
    const { pairs, scale } = efforts[effort]
    const baseline = buildBaseline(against, progress)
    const rows: Row[] = []

    for (const workload of workloadNames.filter(selects)) {
      const calls = Math.ceil(scale * callsByWorkload[workload])
      const results: Pair[] = []

      for (let pair = 1; pair <= pairs; pair++) {
        const isBaselineFirst = pair % 2 === 0
        const result = await measurePair(workload, calls, baseline.folder, isBaselineFirst)
        results.push(result)

        const ratio = (result.currentUs / result.baselineUs).toFixed(3)
        progress(`${workload}, pair ${pair} of ${pairs}: ${ratio}×`)
      }
      rows.push(...buildRows(workload, results))
    }

    return { rows, versions: { against: baseline.name } }
  },
}

function buildBaseline(against: string | undefined, progress: (line: string) => void): CommitBuild {
  if (against === undefined) return { folder: root, name: 'itself' }

  const name = findCommit(against)
  if (name === null) throw new UsageError(`--against must name a commit, such as HEAD~1 (got "${against}").`)

  return buildCommit(name, progress)
}

/** The CPU time per call in both builds. */
interface Pair {
  readonly currentUs: number
  readonly baselineUs: number
}

async function measurePair(
  workload: WorkloadName,
  calls: number,
  baselineFolder: string,
  isBaselineFirst: boolean,
): Promise<Pair> {
  const folders = isBaselineFirst ? [baselineFolder, root] : [root, baselineFolder]
  const programs = folders.map((folder) => startGroup(folder, workload))

  try {
    await Promise.all(programs.map((program) => program.readLine()))
    await Promise.all(programs.map((program) => program.call(`warm-up ${Math.ceil(warmUpFraction * calls)}`)))

    const [firstUs = 0, secondUs = 0] = await Promise.all(
      programs.map((program) => program.call<number>(`measure ${calls}`)),
    )
    return isBaselineFirst
      ? { baselineUs: firstUs, currentUs: secondUs }
      : { currentUs: firstUs, baselineUs: secondUs }
  } finally {
    await Promise.all(programs.map((program) => program.kill()))
  }
}

function startGroup(folder: string, workload: WorkloadName): LineProgram {
  const script = new URL('cost/group.ts', import.meta.url).pathname
  const node = [process.execPath, ...runtimeOptions, '--import', 'tsx']
  const host = { spawn: (executable: string, args: readonly string[]) => spawn(executable, args) }
  const onOneCore = ['taskset', '--cpu-list', findLastCore()]

  return new LineProgram(host, ['env', 'NODE_ENV=production', ...node, script, folder, workload], onOneCore)
}

/** Returns the highest core on which this process may run. */
function findLastCore(): string {
  const status = readFileSync('/proc/self/status', 'utf8')
  return status.match(/^Cpus_allowed_list:.*?(\d+)$/m)?.[1] ?? '0'
}

/** The ratio is the median of the pairs' ratios, because only the two results of a pair share their noise. */
function buildRows(workload: WorkloadName, pairs: readonly Pair[]): Row[] {
  const current = pairs.map(({ currentUs }) => currentUs)
  const baseline = pairs.map(({ baselineUs }) => baselineUs)

  return [
    medianRow(`${workload}_cpu_us`, current, 'µs'),
    medianRow(`${workload}_baseline_cpu_us`, baseline, 'µs'),
    medianRow(`${workload}_vs_baseline`, divideTrials(current, baseline), '×'),
  ]
}
