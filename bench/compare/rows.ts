// Collects the measurements, and makes the rows of the benchmark: each system's results, and our ratios to
// the peers.

import type { Row } from '../../scripts/bench/bench.ts'
import { figure, ratio } from '../support/figures.ts'
import { backgroundResults, type SystemName, systems, titles } from './workloads.ts'

const units = { per_s: '/s', ms: 'ms', us: 'µs', s: 's', mb: 'MB' }
const unitPattern = /_(per_s|ms|us|s|mb)$/

/** Pairs of systems whose ratio is reported. */
const comparisons = [
  ['client', 'etcd'],
  ['grpc', 'etcd'],
  ['embedded', 'etcd'],
  ['client', 'restate'],
  ['embedded', 'minimal_node'],
] as const

export const nameRatio = (system: string, name: string, peer: string): string =>
  `${system}_${name.replace(unitPattern, '')}_vs_${peer}`

export class Results {
  /** Values at the same place are from the same trial. */
  readonly #values = new Map<string, number[]>()

  add(system: SystemName, name: string, value: number): void {
    this.#values.set(`${system}_${name}`, [...this.get(system, name), value])
  }

  /** Empty if the system does not have this result. */
  get(system: SystemName, name: string): readonly number[] {
    return this.#values.get(`${system}_${name}`) ?? []
  }

  get rows(): Row[] {
    return [...Object.keys(titles), ...backgroundResults].flatMap((name) => {
      const unit = units[unitPattern.exec(name)?.[1] as keyof typeof units]
      const better = unit === '/s' ? 'higher' : 'lower'
      const has = (system: SystemName): boolean => this.get(system, name).length > 0
      return [
        ...(Object.keys(systems) as SystemName[])
          .filter(has)
          .map((system) => figure(`${system}_${name}`, this.get(system, name), unit, better)),
        ...comparisons
          .filter((both) => both.every(has))
          .map(([own, peer]) =>
            ratio(nameRatio(own, name, peer), this.get(own, name), this.get(peer, name), better),
          ),
      ]
    })
  }
}
