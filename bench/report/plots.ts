// Draws the report's plots as SVG, using Vega-Lite without a browser.

import * as vega from 'vega'
import { compile, type TopLevelSpec } from 'vega-lite'

/**
 * How many times better Quorate did than etcd, and the range of that factor across the trials. Above 1 is a
 * win, for rates and latencies alike.
 */
export interface Factor {
  readonly value: number
  readonly low: number
  readonly high: number
}

export interface Point extends Factor {
  readonly workload: string
  readonly system: string
}

export interface Panel {
  readonly title: string
  readonly points: readonly Point[]
}

export interface LatencyPoint {
  readonly system: string

  /** Offered puts per second. */
  readonly rate: number

  readonly p50Ms: number
  readonly p99Ms: number
}

interface TextMetrics {
  width(item: { readonly fontSize: number }, text: string): number
}

const font = 'Arial, Helvetica, sans-serif'
const fontSize = 14
const characterWidthEm = 0.55

// Without a browser, Vega assumes that each character is 0.8 em wide, which would leave a quarter of the
// image empty. `textMetrics` is missing from Vega's type declarations.
const textMetrics: TextMetrics = Reflect.get(vega, 'textMetrics')
textMetrics.width = (item, text) => characterWidthEm * item.fontSize * text.length

function render(spec: TopLevelSpec): Promise<string> {
  const view = new vega.View(vega.parse(compile(spec).spec), { renderer: 'none' })
  return view.toSVG()
}

/** Plots the median and the 99th percentile side by side, with a line for each system. */
export function plotLatencies(points: readonly LatencyPoint[]): Promise<string> {
  const latenciesMs = points.flatMap(({ p50Ms, p99Ms }) => [p50Ms, p99Ms])
  const series = { field: 'system', type: 'nominal', sort: null } as const

  const buildPanel = (title: string, field: keyof LatencyPoint) => ({
    title,
    width: 340,
    height: 260,
    mark: { type: 'line', point: { size: 50 } },
    encoding: {
      x: {
        field: 'rate',
        type: 'quantitative',
        title: 'offered puts/s',
        scale: { type: 'log', nice: false, padding: 10 },
        axis: { values: [20, 100, 300, 1000, 3000, 10_000, 30_000], format: '~s', labelOverlap: false },
      },
      y: {
        field,
        type: 'quantitative',
        title: 'ms',
        scale: { type: 'log', domain: [Math.min(...latenciesMs), Math.max(...latenciesMs)], padding: 10 },
        axis: { values: [1, 3, 10, 30, 100, 300, 1000], format: ',' },
      },
      color: series,
      shape: series,
    },
  })

  return render({
    background: 'white',
    title: {
      text: 'Latency of a put, up to the highest sustained rate',
      fontSize: fontSize + 3,
      anchor: 'middle',
    },
    config: {
      font,
      title: { fontSize },
      axis: { labelFontSize: fontSize, titleFontSize: fontSize, titleFontWeight: 'normal' },
      legend: { labelFontSize: fontSize, orient: 'bottom', columnPadding: 30, title: null, labelLimit: 0 },
    },
    data: { values: points },
    hconcat: [buildPanel('median', 'p50Ms'), buildPanel('99th percentile', 'p99Ms')],
  } as TopLevelSpec)
}

/**
 * Plots the panels one below the other. The axis is logarithmic, so a win and a loss by the same factor are
 * equally far from the black line that marks a tie.
 */
export function plotFactors(panels: readonly Panel[]): Promise<string> {
  return render(buildFactorSpec(panels))
}

/** Each point is drawn as a line for its range and a symbol for its value. */
function buildLayers(points: readonly Point[]) {
  const lowest = Math.min(...points.map(({ low }) => low))
  const highest = Math.max(...points.map(({ high }) => high))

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
    scale: { type: 'log', domain: [lowest, highest], nice: false, padding: 10 },
    axis: {
      values: [0.01, 0.03, 0.1, 0.3, 1, 3, 10, 30],
      labelExpr: "datum.value + '×'",
      gridColor: { condition: { test: 'datum.value == 1', value: 'black' }, value: '#ddd' },
    },
  }

  const encoding = { y, yOffset: { ...series, scale: { ...series.scale, padding: 1 } }, color: series }
  return [
    { mark: 'rule', encoding: { ...encoding, x: { ...x, field: 'low' }, x2: { field: 'high' } } },
    {
      mark: { type: 'point', filled: true, size: 70, opacity: 1 },
      encoding: { ...encoding, x: { ...x, field: 'value' }, shape: series },
    },
  ]
}

function buildFactorSpec(panels: readonly Panel[]): TopLevelSpec {
  // Build the layers from all points, so that every panel has the same scales.
  const layer = buildLayers(panels.flatMap((panel) => panel.points))

  return {
    background: 'white',
    title: {
      text: 'Quorate relative to etcd: further right is better',
      fontSize: fontSize + 3,
      anchor: 'middle',
    },
    config: {
      font,
      title: { fontSize },
      axis: { labelFontSize: fontSize, title: null },
      legend: { labelFontSize: fontSize, orient: 'top', direction: 'vertical', title: null, labelLimit: 0 },
    },
    vconcat: panels.map(({ title, points }) => ({
      title,
      width: 400,
      height: { step: 26, for: 'position' },
      data: { values: points },
      layer,
    })),
  } as TopLevelSpec
}
