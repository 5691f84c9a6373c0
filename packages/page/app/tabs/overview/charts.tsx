// Commits and latency of the last ten minutes, at the node in use.

import type { Sample, Status } from '@quorate/client'
import type { JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import uPlot from 'uplot'
import { isShown, nodes, status, useQuery } from '../../group/group.ts'
import { clock, latency, number } from '../../shared/format.ts'
import { scheme } from '../../shared/theme.ts'

const shownMs = 600_000

export function Charts(): JSX.Element {
  const samples = useSamples()
  return (
    <>
      <Chart title="Commits" samples={samples} lines={commitLines} format={number} />
      <Chart title="Latency" samples={samples} lines={latencyLines} format={latency} />
    </>
  )
}

const commitLines: readonly Line[] = [
  {
    label: 'per second',
    color: '--line-1',
    fill: '--fill-1',
    read: ({ commitsPerSecond }) => commitsPerSecond,
  },
]
const latencyLines: readonly Line[] = [
  { label: 'p50', color: '--line-1', read: ({ p50 }) => p50 },
  { label: 'p99', color: '--line-2', read: ({ p99 }) => p99 },
]

const reportOf = ({ node, nodes }: Status) => nodes.find((report) => report.node === node)

/** Returns the samples of the last ten minutes, and follows the reports of the node in use. */
function useSamples(): readonly Sample[] {
  // A hidden page receives no reports, so it asks for the history again when it is shown.
  const { data } = useQuery(({ admin }) => admin.query.load, undefined, `${nodes.url.value} ${isShown.value}`)
  const [samples, setSamples] = useState<readonly Sample[]>([])
  useEffect(() => setSamples(data ?? []), [data])
  const latest = status.value
  useEffect(() => {
    const report = latest && reportOf(latest)
    if (!report) return
    const { timeMs } = latest
    const sample = {
      timeMs,
      commitsPerSecond: report.commitsPerSecond,
      p50: report.latencyMs?.p50 ?? null,
      p99: report.latencyMs?.p99 ?? null,
    }
    setSamples((before) => [
      ...before.filter((each) => each.timeMs > timeMs - shownMs && each.timeMs < timeMs),
      sample,
    ])
  }, [latest])
  return samples
}

interface Line {
  readonly label: string
  /** Names of colours in the stylesheet. */
  readonly color: string
  readonly fill?: string
  read(sample: Sample): number | null
}

interface ChartProps {
  readonly title: string
  readonly samples: readonly Sample[]
  readonly lines: readonly Line[]
  format(value: number): string
}

/**
 * Draws lines over time. The heading shows the newest values. While the pointer is over a chart, the heading
 * shows the values at that time instead.
 */
function Chart({ title, samples, lines, format }: ChartProps): JSX.Element {
  const box = useRef<HTMLDivElement>(null)
  const plot = useRef<uPlot | null>(null)
  const [pointed, setPointed] = useState<number | null>(null)
  const data = [samples.map(({ timeMs }) => timeMs / 1000), ...lines.map(({ read }) => samples.map(read))]
  const latest = useRef(data)
  latest.current = data

  useEffect(() => {
    const element = box.current as HTMLDivElement
    const size = () => ({ width: element.clientWidth, height: element.clientHeight })
    const options = optionsOf(element, lines, format, ({ cursor }) => setPointed(cursor.idx ?? null))
    const chart = new uPlot({ ...size(), ...options }, latest.current as uPlot.AlignedData, element)
    const observer = new ResizeObserver(() => chart.setSize(size()))
    observer.observe(element)
    plot.current = chart
    return () => {
      observer.disconnect()
      chart.destroy()
    }
  }, [scheme.value])
  useEffect(() => plot.current?.setData(data as uPlot.AlignedData), [samples])

  const sample = pointed === null ? samples.at(-1) : samples[pointed]
  const values = lines.map(({ label, color, read }) => {
    const value = sample === undefined ? null : read(sample)
    return { label, color, text: value === null ? '–' : format(value) }
  })
  return (
    <section class="panel chart">
      <header>
        <h2>{title}</h2>
        {pointed !== null && sample && <time class="hint">{clock(sample.timeMs)}</time>}
        {values.map(({ label, color, text }) => (
          <span key={label} class="legend" style={{ '--color': `var(${color})` }}>
            {label} <b>{text}</b>
          </span>
        ))}
      </header>
      <div ref={box} role="img" aria-label={`${title} in the last ten minutes`} />
    </section>
  )
}

/** Distances between the lines of the grid: 1, 2, 5, 10, 20 … */
const steps = Array.from(
  { length: 21 },
  (_, place) => ([1, 2, 5][place % 3] ?? 1) * 10 ** Math.floor(place / 3),
)

function optionsOf(
  element: HTMLElement,
  lines: readonly Line[],
  format: (value: number) => string,
  point: (chart: uPlot) => void,
): Omit<uPlot.Options, 'width' | 'height'> {
  const style = getComputedStyle(element)
  const color = (name: string): string => style.getPropertyValue(name)
  const axis = {
    stroke: color('--muted'),
    grid: { stroke: color('--line'), width: 1 },
    ticks: { show: false },
    font: `11px ${style.fontFamily}`,
  }
  return {
    cursor: { sync: { key: 'charts' }, y: false, points: { size: 6 }, drag: { x: false, y: false } },
    hooks: { setCursor: [point] },
    legend: { show: false },
    // The last label of the time axis can be centred at the right edge. Its right half needs room.
    padding: [8, 26, 0, 0],
    scales: {
      // The axis covers at least a minute, even if the node has just started.
      x: { range: (_, first, now) => [Math.min(first, now - 60), now] },
      y: { range: (_, __, max) => [0, Math.max(max * 1.1, 1)] },
    },
    axes: [
      {
        ...axis,
        size: 28,
        space: 80,
        values: (_, times, __, ___, step) =>
          times.map((time) => clock(time * 1000).slice(0, step < 60 ? 8 : 5)),
      },
      { ...axis, size: 54, incrs: steps, values: (_, values) => values.map(format) },
    ],
    series: [
      {},
      ...lines.map(({ color: stroke, fill }) => ({
        stroke: color(stroke),
        ...(fill !== undefined && { fill: color(fill) }),
        width: 1.5,
        points: { show: false },
        // An idle group has no latency in most seconds. Without this option, there would only be dots and
        // short lines.
        spanGaps: true,
      })),
    ],
  }
}
