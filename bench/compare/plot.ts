// Draws the ratios to the peers, with vega-lite and without a browser. On the logarithmic axis, a win and a loss by
// the same factor are equally far from the middle.

import { parse, View } from 'vega'
import { compile, type TopLevelSpec } from 'vega-lite'

/** The result of one comparison. Factors above 1 are in Quorate's favor, also where a lower value is better. */
export interface Advantage {
  readonly workload: string
  /** Names the two systems. */
  readonly comparison: string
  readonly factor: number
  /** Lowest and highest factor of the trials. */
  readonly low: number
  readonly high: number
}

/** Returns SVG. */
export function plot(values: readonly Advantage[]): Promise<string> {
  const extent = Math.max(...values.flatMap(({ low, high }) => [1 / low, high]))
  const ticks = [2, 5, 10, 20, 50, 100].filter((tick) => tick <= extent)
  const series = { field: 'comparison', type: 'nominal', sort: null } as const
  const legend = { orient: 'top', direction: 'vertical', title: null, labelLimit: 0 } as const
  const encoding = {
    y: {
      field: 'workload',
      type: 'nominal',
      sort: null,
      title: null,
      scale: { paddingInner: 0, paddingOuter: 0 },
      axis: { labelLimit: 0, grid: true, tickBand: 'extent' },
    },
    yOffset: { ...series, scale: { padding: 1 } },
    color: { ...series, legend },
  } as const
  const x = {
    type: 'quantitative',
    title: '← the peer is better by this factor   |   Quorate is better by this factor →',
    scale: { type: 'log', domain: [1 / extent, extent], nice: false, padding: 10 },
    axis: {
      values: [...ticks.map((tick) => 1 / tick), 1, ...ticks],
      labelExpr: "round(max(datum.value, 1 / datum.value)) + ' ×'",
      gridColor: { condition: { test: 'datum.value == 1', value: 'black' }, value: '#ddd' },
    },
  } satisfies Record<string, unknown>
  const spec = {
    width: 480,
    height: { step: 7 },
    background: 'white',
    data: { values },
    layer: [
      { mark: 'rule', encoding: { ...encoding, x: { ...x, field: 'low' }, x2: { field: 'high' } } },
      {
        mark: { type: 'point', filled: true, size: 60, opacity: 1 },
        encoding: { ...encoding, x: { ...x, field: 'factor' }, shape: { ...series, legend } },
      },
    ],
  } as TopLevelSpec
  return new View(parse(compile(spec).spec), { renderer: 'none' }).toSVG()
}
