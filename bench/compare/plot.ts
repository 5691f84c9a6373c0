// Draws the factors relative to etcd, with vega-lite and without a browser. On the logarithmic axis, a win
// and a loss by the same factor are equally far from the black line.

import * as vega from 'vega'
import { compile, type TopLevelSpec } from 'vega-lite'

/**
 * The factors of a comparison's trials. They are above 1 if Quorate is better, also where a lower value is
 * better.
 */
export interface Factor {
  readonly median: number
  readonly low: number
  readonly high: number
}

export interface Panel {
  readonly title: string
  readonly points: readonly (Factor & { readonly workload: string; readonly system: string })[]
}

const fontSize = 14

interface TextMetrics {
  width(item: { readonly fontSize: number }, text: string): number
}

// Without a browser, vega assumes 0.8 em for each character. A quarter of the image would be empty. Its types
// omit this export.
const textMetrics: TextMetrics = Reflect.get(vega, 'textMetrics')
textMetrics.width = (item, text) => 0.55 * item.fontSize * text.length

/** Returns SVG. */
export function plot(panels: readonly Panel[]): Promise<string> {
  const points = panels.flatMap((panel) => panel.points)
  const domain = [Math.min(...points.map(({ low }) => low)), Math.max(...points.map(({ high }) => high))]
  const series = {
    field: 'system',
    type: 'nominal',
    scale: { domain: [...new Set(points.map(({ system }) => system))] },
  } as const
  const y = {
    field: 'workload',
    type: 'nominal',
    sort: null,
    scale: { paddingInner: 0, paddingOuter: 0 },
    axis: { labelLimit: 0, grid: true, tickBand: 'extent' },
  } as const
  const x = {
    type: 'quantitative',
    scale: { type: 'log', domain, nice: false, padding: 10 },
    axis: {
      values: [0.01, 0.03, 0.1, 0.3, 1, 3, 10, 30],
      labelExpr: "datum.value + '×'",
      gridColor: { condition: { test: 'datum.value == 1', value: 'black' }, value: '#ddd' },
    },
  }
  const encoding = { y, yOffset: { ...series, scale: { ...series.scale, padding: 1 } }, color: series }
  const layer = [
    { mark: 'rule', encoding: { ...encoding, x: { ...x, field: 'low' }, x2: { field: 'high' } } },
    {
      mark: { type: 'point', filled: true, size: 70, opacity: 1 },
      encoding: { ...encoding, x: { ...x, field: 'median' }, shape: series },
    },
  ]
  const spec = {
    background: 'white',
    title: {
      text: 'Quorate relative to etcd: further right is better',
      fontSize: fontSize + 3,
      anchor: 'middle',
    },
    config: {
      font: 'Arial, Helvetica, sans-serif',
      title: { fontSize },
      axis: { labelFontSize: fontSize, title: null },
      legend: { labelFontSize: fontSize, orient: 'top', direction: 'vertical', title: null, labelLimit: 0 },
    },
    vconcat: panels.map(({ title, points: values }) => ({
      title,
      width: 400,
      height: { step: 26, for: 'position' },
      data: { values },
      layer,
    })),
  } as TopLevelSpec
  return new vega.View(vega.parse(compile(spec).spec), { renderer: 'none' }).toSVG()
}
