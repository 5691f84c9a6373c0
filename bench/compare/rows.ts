// Collects the comparison's measurements, and turns them into rows: each system's results, followed by
// Quorate's ratios to the other systems. The name of a result ends in its unit, as in `write_1_ms`.

import type { Row } from '../../scripts/bench/bench.ts'
import { medianRow, ratioRow } from '../support/results.ts'
import { backgroundResults, resultTitles, type SystemName, systemNames } from './workloads.ts'

const unitsBySuffix = { per_s: '/s', ms: 'ms', us: 'µs', s: 's', mb: 'MB' }
const unitSuffixPattern = /_(per_s|ms|us|s|mb)$/

/** The ratios to report, for every result that both systems have. */
const comparisons = [
  { system: 'client', baseline: 'etcd' },
  { system: 'grpc', baseline: 'etcd' },
  { system: 'embedded', baseline: 'etcd' },
  { system: 'embedded', baseline: 'minimal_node' },
] as const

/** Returns a name such as `etcd_write_1_ms`. */
export function rowName(system: SystemName, result: string): string {
  return `${system}_${result}`
}

/** Returns a name such as `client_write_1_vs_etcd`. */
export function ratioRowName(system: SystemName, result: string, baseline: SystemName): string {
  return `${system}_${result.replace(unitSuffixPattern, '')}_vs_${baseline}`
}

export class Results {
  /** Values by row name. Values at the same index come from the same trial. */
  readonly #trials = new Map<string, number[]>()

  add(system: SystemName, result: string, value: number): void {
    this.#trials.set(rowName(system, result), [...this.get(system, result), value])
  }

  /** Returns one value per trial, or an empty array if the result was not measured for this system. */
  get(system: SystemName, result: string): readonly number[] {
    return this.#trials.get(rowName(system, result)) ?? []
  }

  toRows(): Row[] {
    const results = [...Object.keys(resultTitles), ...backgroundResults]
    return results.flatMap((result) => this.#buildRows(result))
  }

  #buildRows(result: string): Row[] {
    const suffix = unitSuffixPattern.exec(result)?.[1] as keyof typeof unitsBySuffix
    const unit = unitsBySuffix[suffix]
    const better = unit === '/s' ? 'higher' : 'lower'
    const rows: Row[] = []

    for (const system of systemNames) {
      const trials = this.get(system, result)
      if (trials.length > 0) rows.push(medianRow(rowName(system, result), trials, unit, better))
    }

    for (const { system, baseline } of comparisons) {
      const trials = this.get(system, result)
      const baselineTrials = this.get(baseline, result)
      if (trials.length > 0 && baselineTrials.length > 0) {
        rows.push(ratioRow(ratioRowName(system, result, baseline), trials, baselineTrials, better))
      }
    }

    return rows
  }
}
