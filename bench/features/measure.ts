// Measures the cells of one feature.
//
// A *round* prepares some calls, and then makes them and records the CPU time of the processes involved,
// including their garbage collectors and compilers. Each size of a cell first warms up, which also finds the
// number of calls that fill a round. The sizes then take turns, so that a busy host slows down all alike, and
// the result of each is the median of its rounds. That leaves out rare work, such as snapshots.

import { setTimeout as sleep } from 'node:timers/promises'
import { repeatConcurrently } from '../support/callers.ts'
import { eventuallyTrue } from '../support/eventually.ts'
import { median, pluck } from '../support/results.ts'
import type { Cell, Feature } from './feature.ts'
import type { CellResult, Cost } from './matrix.ts'
import { readCallerCpuUs } from './processes.ts'
import { createPrefix } from './sample-data.ts'
import type { EtcdSite, Site } from './sites.ts'

export interface Effort {
  readonly warmUpMs: number
  readonly rounds: number
  readonly roundMs: number
}

interface Sites {
  readonly usual: Site
  readonly large: Site
  readonly etcd: EtcdSite
}

const growth = 10

/** Enough to share the cost of a commit, which would otherwise hide that of the feature. */
const defaultCallers = 32

/** Servers count as idle if they use less than this share of a core during one interval. */
const idle = { share: 0.1, intervalMs: 50 }

/** A round has fewer calls if preparing them would take more than this multiple of `roundMs`. */
const preparationFactorMax = 2

export async function measureFeature(feature: Feature, sites: Sites, effort: Effort): Promise<CellResult[]> {
  const { name, cells, grpc, work, isAllDataWork } = feature
  const measured: { cell: Cell; usual: Cost; moreData: Cost; moreWork?: Cost; etcd?: Cost }[] = []

  for (const cell of grpc === undefined ? cells : [grpc, ...cells]) {
    const sizes = new Map([
      ['usual', await Size.start(feature, cell, sites.usual, work)],
      ['moreData', await Size.start(feature, cell, sites.large, work)],
    ])
    if (work !== undefined) sizes.set('moreWork', await Size.start(feature, cell, sites.usual, growth * work))
    if (cell === grpc) sizes.set('etcd', await Size.start(feature, grpc, sites.etcd, work))

    // Each command of a CLI is a new process, which cannot warm up.
    const cellEffort = cell.via === 'cli' ? { ...effort, warmUpMs: 0 } : effort
    await measureInTurns([...sizes.values()], cellEffort, feature.aftermathMs)
    const costs = Object.fromEntries([...sizes].map(([sizeName, size]) => [sizeName, size.cost]))
    measured.push({ cell, ...(costs as { usual: Cost; moreData: Cost }) })

    // The history of the cell's writes would otherwise add to the unrelated data of all later cells.
    await Promise.all(Object.values(sites).map((site: EtcdSite) => site.grpc.dropHistory()))
  }

  const baseline = measured.find(({ cell }) => cell === grpc)
  return measured.map(({ cell, usual, moreData, moreWork }) => ({
    feature: name,
    via: cell.via,
    usual,
    moreData: isAllDataWork ? undefined : moreData,
    moreWork: isAllDataWork ? moreData : moreWork,
    etcd: baseline?.etcd,
    grpc: baseline?.usual,
  }))
}

async function measureInTurns(sizes: readonly Size[], effort: Effort, aftermathMs = 0): Promise<void> {
  for (const size of sizes) await size.warmUp(effort)
  await sleep(aftermathMs)
  await Promise.all(sizes.map((size) => size.untilIdle()))

  // Waiting for an aftermath takes too long to repeat it.
  const rounds = aftermathMs > 0 ? 1 : effort.rounds
  for (let round = 0; round < rounds; round++) {
    for (const size of sizes) await size.measure(aftermathMs)
  }
  for (const size of sizes) await size.close()
}

interface Round extends Cost {
  readonly preparationMs: number
  readonly callsMs: number
}

/** One cell on one site, with one amount of work. */
class Size {
  readonly #feature: Feature
  readonly #site: EtcdSite
  readonly #prepareCall: Awaited<ReturnType<Cell['start']>>
  readonly #cleanUps: readonly (() => unknown)[]
  readonly #callers: number
  readonly #rounds: Round[] = []
  #callsPerRound: number
  #preparedCalls = 0

  static async start<S extends EtcdSite>(feature: Feature, cell: Cell<S>, site: S, work = 1): Promise<Size> {
    const cleanUps: (() => unknown)[] = []
    const defer = (cleanUp: () => unknown): void => void cleanUps.unshift(cleanUp)
    const prepareCall = await cell.start({ site, work, prefix: createPrefix(), defer })

    // Processes are started one at a time.
    const callers = cell.via === 'cli' ? 1 : (feature.callers ?? defaultCallers)
    return new Size(feature, site, prepareCall, cleanUps, callers)
  }

  private constructor(
    feature: Feature,
    site: EtcdSite,
    prepareCall: Awaited<ReturnType<Cell['start']>>,
    cleanUps: readonly (() => unknown)[],
    callers: number,
  ) {
    this.#feature = feature
    this.#site = site
    this.#prepareCall = prepareCall
    this.#cleanUps = cleanUps
    this.#callers = callers
    this.#callsPerRound = callers
  }

  get cost(): Cost {
    return {
      serverUs: median(pluck(this.#rounds, 'serverUs')),
      callerUs: median(pluck(this.#rounds, 'callerUs')),
    }
  }

  async warmUp({ warmUpMs, roundMs }: Effort): Promise<void> {
    const { callsMax = Number.POSITIVE_INFINITY } = this.#feature
    const endMs = performance.now() + warmUpMs

    while (performance.now() < endMs) {
      const { preparationMs, callsMs } = await this.#runRound(0)
      const factor = Math.min(2, roundMs / callsMs, (preparationFactorMax * roundMs) / preparationMs)
      const calls = Math.min(callsMax, Math.round(factor * this.#callsPerRound))
      this.#callsPerRound = Math.max(this.#callers, calls)
    }
  }

  /** Waits for work that earlier calls have left behind, such as a snapshot of the unrelated data. */
  async untilIdle(): Promise<void> {
    await eventuallyTrue('the servers to become idle', async () => {
      const startUs = this.#site.readServerCpuUs()
      await sleep(idle.intervalMs)
      return this.#site.readServerCpuUs() - startUs < idle.share * idle.intervalMs * 1000
    })
  }

  async measure(aftermathMs: number): Promise<void> {
    this.#rounds.push(await this.#runRound(aftermathMs))
  }

  async close(): Promise<void> {
    for (const cleanUp of this.#cleanUps) await cleanUp()
  }

  async #runRound(aftermathMs: number): Promise<Round> {
    const count = this.#callsPerRound
    const startMs = performance.now()
    const calls: (() => Promise<unknown>)[] = []
    await repeatConcurrently(count, this.#callers, async (index) => {
      calls[index] = await this.#prepareCall(this.#preparedCalls++)
    })

    const serverStartUs = this.#site.readServerCpuUs()
    const callerStartUs = readCallerCpuUs()
    const preparedMs = performance.now()
    await repeatConcurrently(count, this.#callers, (index) => (calls[index] as () => Promise<unknown>)())
    const callsMs = performance.now() - preparedMs
    const callerUs = (readCallerCpuUs() - callerStartUs) / count

    if (aftermathMs > 0) await sleep(aftermathMs)
    const serverUs = (this.#site.readServerCpuUs() - serverStartUs) / count
    return { serverUs, callerUs, preparationMs: preparedMs - startMs, callsMs }
  }
}
