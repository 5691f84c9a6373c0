// The report's plot and table of latency against offered load.

import { systemTitles } from '../compare/workloads.ts'
import {
  type LoadResult,
  type LoadSystem,
  loadRowName,
  loadSystems,
  offeredRates,
  sustainedShareMin,
} from '../load/steps.ts'
import { formatNumber, formatTable } from './markdown.ts'
import { type LatencyPoint, plotLatencies } from './plots.ts'
import type { RowsByName } from './raw-results.ts'

/** The results of one system at one rate. */
interface Step {
  readonly isSustained: boolean
  get(result: LoadResult): number
}

/** Returns `null` if the system was already saturated at a lower rate. */
function findStep(rows: RowsByName, system: LoadSystem, rate: number): Step | null {
  if (!rows.has(loadRowName(system, rate, 'achieved_per_s'))) return null

  const get = (result: LoadResult) => rows.get(loadRowName(system, rate, result))?.value as number
  return { isSustained: get('achieved_per_s') >= sustainedShareMin * rate, get }
}

/** Leaves out the saturated steps, because their latency only says how long the measurement lasted. */
export function plotLoad(rows: RowsByName): Promise<string> {
  const points: LatencyPoint[] = []

  for (const system of loadSystems) {
    for (const rate of offeredRates) {
      const step = findStep(rows, system, rate)
      if (step === null || !step.isSustained) continue

      points.push({
        system: systemTitles[system],
        rate,
        p50Ms: step.get('p50_ms'),
        p99Ms: step.get('p99_ms'),
      })
    }
  }

  return plotLatencies(points)
}

/** Returns the highest rate that a system achieved at any offered load. */
export function findPeakRate(rows: RowsByName, system: LoadSystem): number {
  return Math.max(...offeredRates.map((rate) => findStep(rows, system, rate)?.get('achieved_per_s') ?? 0))
}

/** Formats a table with a line per rate and a column per system. */
export function formatLatencyTable(rows: RowsByName): string {
  const body: string[][] = []

  for (const rate of offeredRates) {
    const cells = loadSystems.map((system) => {
      const step = findStep(rows, system, rate)
      return step === null ? '' : formatLatencies(step)
    })
    if (cells.some((cell) => cell !== '')) body.push([formatNumber(rate), ...cells])
  }

  return formatTable(['offered puts/s', ...loadSystems.map((system) => systemTitles[system])], body)
}

function formatLatencies({ isSustained, get }: Step): string {
  if (!isSustained) return `saturated at ${formatNumber(get('achieved_per_s'))}/s`
  return `${formatNumber(get('p50_ms'))} / ${formatNumber(get('p99_ms'))}`
}
