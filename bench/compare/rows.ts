// Makes the rows of the bench: the figures of each system, the limits of the host, and ratios between them.

import type { Row } from '../../scripts/bench/bench.ts'
import { figure, ratio } from '../support/figures.ts'
import type { Raw } from './limits.ts'
import { type FigureName, type SystemName, systems, unitOf } from './loads.ts'
import type { Trial } from './steady.ts'

export function rowsOf(trials: readonly Trial[]): Row[] {
  const figures = (Object.keys(systems) as SystemName[]).flatMap((system) =>
    Object.keys(trials[0]?.[system] ?? {}).map((name) =>
      row(`${system}_${name}`, valuesOf(trials, system, name as FigureName)),
    ),
  )
  const raw = Object.keys(trials[0]?.raw ?? {}).map((name) =>
    row(`raw_${name}`, rawOf(trials, name as keyof Raw)),
  )
  return [...ratios(trials), ...figures, ...raw]
}

function ratios(trials: readonly Trial[]): Row[] {
  const overEtcd = (system: SystemName, name: FigureName): Row =>
    ratio(
      `${system}_${name.replace(/_(per_s|[mu]?s)$/, '')}_vs_etcd`,
      valuesOf(trials, system, name),
      valuesOf(trials, 'etcd', name),
      unitOf(name).better,
    )
  const own = ['inside', 'volatile'] as const
  const overRoundTrip = (system: SystemName): Row =>
    ratio(
      `${system}_write_over_round_trip`,
      valuesOf(trials, system, 'write_1_p50_us'),
      rawOf(trials, 'round_trip_us'),
    )
  const bytesPerCommand = 1000
  const overRing = (system: SystemName): Row =>
    ratio(
      `${system}_bytes_over_ring`,
      valuesOf(trials, system, 'write_1kb_per_s').map((each) => (each * bytesPerCommand) / 1e6),
      rawOf(trials, 'megabytes_per_s'),
      'higher',
    )
  return [
    overEtcd('inside', 'write_64_per_s'),
    overEtcd('http', 'write_64_per_s'),
    overEtcd('inside', 'write_1_p50_us'),
    overEtcd('http', 'write_1_p50_us'),
    overEtcd('inside', 'read_64_per_s'),
    overEtcd('http', 'read_64_per_s'),
    overEtcd('http', 'hand_over_us'),
    ...(['write_64_per_s', 'write_1_p50_us', 'read_64_per_s', 'hand_over_us'] as const).map((name) =>
      overEtcd('grpc', name),
    ),
    overEtcd('http', 'fail_over_ms'),
    overEtcd('http', 'catch_up_s'),
    ...own.map(overRoundTrip),
    ...own.map(overRing),
  ]
}

const valuesOf = (trials: readonly Trial[], system: SystemName, name: FigureName): number[] =>
  trials.map((trial) => trial[system][name] as number)

const rawOf = (trials: readonly Trial[], name: keyof Raw): number[] => trials.map(({ raw }) => raw[name])

function row(name: string, values: readonly number[]): Row {
  const { unit, better } = unitOf(name)
  return figure(name, values, unit, better)
}
