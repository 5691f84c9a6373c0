// Turns the costs of the cells into factors, prints them, and finds the worst of each kind.

import type { Row } from '../../scripts/bench/bench.ts'
import { formatValue } from '../../scripts/bench/table.ts'
import { readThresholds } from '../../scripts/bench/thresholds.ts'
import { row } from '../support/results.ts'
import type { InterfaceName } from './feature.ts'

/** The CPU time of one call. */
export interface Cost {
  /** Includes the Corosync daemon. */
  readonly serverUs: number

  readonly callerUs: number
}

export interface CellResult {
  readonly feature: string
  readonly via: InterfaceName
  readonly usual: Cost
  readonly moreData?: Cost | undefined
  readonly moreWork?: Cost | undefined

  /** The usual cost of this feature over gRPC, with etcd and with Quorate as the server. */
  readonly etcd?: Cost | undefined
  readonly grpc?: Cost | undefined
}

const totalUs = ({ serverUs, callerUs }: Cost): number => serverUs + callerUs

/** Returns the time spent in Quorate's own code, which includes the caller only if that is ours. */
function ownUs(cost: Cost, via: InterfaceName): number {
  return ['embedded', 'client', 'cli'].includes(via) ? totalUs(cost) : cost.serverUs
}

/** The factors of a cell, by the name of their goal. They are `undefined` where they do not apply. */
const factors: Readonly<Record<string, (result: CellResult) => number | undefined>> = {
  data_growth: ({ via, usual, moreData }) => moreData && ownUs(moreData, via) / ownUs(usual, via),
  work_growth: ({ via, usual, moreWork }) => moreWork && ownUs(moreWork, via) / ownUs(usual, via),

  // A command of the CLI has to start a process and connect, which etcd's single call does not.
  server_vs_etcd: ({ via, usual, etcd }) =>
    via === 'cli' ? undefined : etcd && usual.serverUs / etcd.serverUs,

  client_vs_grpc: ({ via, usual, grpc }) =>
    via === 'client' ? grpc && totalUs(usual) / totalUs(grpc) : undefined,
}

const featureWidth = 24
const columnWidth = 15

function formatLine(feature: string, via: string, columns: readonly string[]): string {
  const padded = columns.map((column) => column.padStart(columnWidth))
  return `${feature.padEnd(featureWidth)}${via.padEnd('embedded'.length)}${padded.join('')}`.trimEnd()
}

export const matrixHeading: string = formatLine('feature', 'via', [
  'server µs',
  'caller µs',
  ...Object.keys(factors),
])

/** Returns a cell's line of the matrix, in which `!` marks the factors that miss their goal. */
export function formatCell(result: CellResult): string {
  const goals = readThresholds('features')

  const factorColumns = Object.entries(factors).map(([name, compute]) => {
    const factor = compute(result)
    if (factor === undefined) return ''

    const isMissed = factor > (goals[name]?.value ?? Number.POSITIVE_INFINITY)
    return `${isMissed ? '! ' : ''}${factor.toFixed(2)}`
  })

  const { feature, via, usual } = result
  return formatLine(feature, via, [
    formatValue(usual.serverUs),
    formatValue(usual.callerUs),
    ...factorColumns,
  ])
}

/** Returns the worst factor of each kind. */
export function summarize(results: readonly CellResult[]): Row[] {
  return Object.entries(factors).flatMap(([name, compute]) => {
    const values = results.flatMap((result) => compute(result) ?? [])
    return values.length === 0 ? [] : [row(name, Math.max(...values), '× in the worst cell')]
  })
}
