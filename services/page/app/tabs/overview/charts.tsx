// Charts of the commit rate and the latency over the last ten minutes, at the node that the page talks to.
// They start from the node's own history, and each status report then adds a sample.

import type { Sample, Status } from '@quorate/client'
import type { JSX } from 'preact'
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import uPlot from 'uplot'
import { isPageVisible, status } from '../../group/group.ts'
import { useQuery } from '../../group/hooks.ts'
import {
  formatClock,
  formatNumber,
  formatRoughDuration,
  formatShortClock,
  minuteMs,
  secondMs,
} from '../../shared/format.ts'
import { scheme } from '../../shared/theme.ts'
import {
  type ChartSample,
  dropFailures,
  findCurrentValue,
  findLoneValues,
  listLineValues,
  markMissingSamples,
  type ReadValue,
} from './gaps.ts'

const historyMs = 10 * minuteMs

/** uPlot measures time in seconds. */
const secondsPerMinute = 60

/** The y axis extends beyond the largest value by this factor. */
const headroomFactor = 1.1

export function Charts(): JSX.Element {
  const measured = useSamples()
  const samples = useMemo(() => markMissingSamples(dropFailures(measured)), [measured])

  return (
    <>
      <Chart title="Commits" samples={samples} lines={commitLines} format={formatNumber} />
      <Chart title="Latency" samples={samples} lines={latencyLines} format={formatRoughDuration} />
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

function useSamples(): readonly Sample[] {
  // A hidden page receives no reports, so it fetches the history again when it becomes visible.
  const { data } = useQuery(({ admin }) => admin.query.load, undefined, isPageVisible.value)
  const [samples, setSamples] = useState<readonly Sample[]>([])
  useEffect(() => setSamples(data ?? []), [data])

  const latestStatus = status.value

  useEffect(() => {
    const sample = latestStatus && toSample(latestStatus)
    if (sample !== null) setSamples((previous) => appendSample(previous, sample))
  }, [latestStatus])

  return samples
}

function toSample(groupStatus: Status): Sample | null {
  const report = groupStatus.nodes.find(({ node }) => node === groupStatus.node)
  if (report === undefined) return null

  return {
    timeMs: groupStatus.timeMs,
    commitsPerSecond: report.commitsPerSecond,
    p50: report.latencyMs?.p50 ?? null,
    p99: report.latencyMs?.p99 ?? null,
  }
}

/** Appends a sample, dropping the samples that are too old or would be out of order. */
function appendSample(samples: readonly Sample[], sample: Sample): Sample[] {
  const retained = samples.filter(
    ({ timeMs }) => timeMs > sample.timeMs - historyMs && timeMs < sample.timeMs,
  )
  return [...retained, sample]
}

interface Line {
  readonly label: string

  /** The CSS custom property that holds the line's colour. */
  readonly color: string

  /** The CSS custom property for the area below the line, if that is filled. */
  readonly fill?: string

  readonly read: ReadValue
}

interface ChartProps {
  readonly title: string
  readonly samples: readonly ChartSample[]
  readonly lines: readonly Line[]
  format(value: number): string
}

/** Draws the samples into `container`, and reports the index of the sample under the pointer. */
function usePlot({ samples, lines, format }: ChartProps) {
  const container = useRef<HTMLDivElement>(null)
  const plot = useRef<uPlot | null>(null)
  const [hoveredIndex, setHoveredIndex] = useState<number | null>(null)

  const times = samples.map(({ timeMs }) => timeMs / secondMs)
  const data = [times, ...lines.map(({ read }) => listLineValues(samples, read))] as uPlot.AlignedData
  const latestData = useRef(data)
  latestData.current = data

  // The colours are resolved when the plot is created, so a new colour scheme needs a new plot.
  useEffect(() => {
    const element = container.current as HTMLDivElement
    const measure = () => ({ width: element.clientWidth, height: element.clientHeight })
    const options = buildPlotOptions(element, lines, format, ({ cursor }) =>
      setHoveredIndex(cursor.idx ?? null),
    )
    const chart = new uPlot({ ...measure(), ...options }, latestData.current, element)

    const observer = new ResizeObserver(() => chart.setSize(measure()))
    observer.observe(element)
    plot.current = chart

    return () => {
      observer.disconnect()
      chart.destroy()
    }
  }, [scheme.value])

  useEffect(() => plot.current?.setData(data), [samples])

  return { container, hoveredIndex }
}

/** A line chart whose heading shows the values under the pointer, or else the newest values. */
function Chart(props: ChartProps): JSX.Element {
  const { title, samples, lines, format } = props
  const { container, hoveredIndex } = usePlot(props)

  const sample = hoveredIndex === null ? undefined : samples[hoveredIndex]
  const values = lines.map(({ label, color, read }) => {
    const value = sample === undefined ? findCurrentValue(samples, read) : read(sample)
    return { label, color, text: value === null ? '–' : format(value) }
  })

  return (
    <section class="panel chart">
      <header>
        <h2>{title}</h2>
        {sample && <time class="hint">{formatClock(sample.timeMs)}</time>}
        {values.map(({ label, color, text }) => (
          <span key={label} class="legend" style={{ '--color': `var(${color})` }}>
            {label} <b>{text}</b>
          </span>
        ))}
      </header>
      <div ref={container} role="img" aria-label={`${title} in the last ten minutes`} />
    </section>
  )
}

/** Possible distances between grid lines: 1, 2, 5, 10, 20 and so on. */
const gridSteps = [1, 10, 100, 1e3, 1e4, 1e5, 1e6].flatMap((power) => [power, 2 * power, 5 * power])

function formatTimeLabels(times: readonly number[], stepSeconds: number): string[] {
  const format = stepSeconds < secondsPerMinute ? formatClock : formatShortClock
  return times.map((seconds) => format(seconds * secondMs))
}

const listDots = ({ data }: uPlot, series: number): number[] => findLoneValues(data[series] ?? [])

function buildPlotOptions(
  element: HTMLElement,
  lines: readonly Line[],
  format: (value: number) => string,
  onCursorMove: (chart: uPlot) => void,
): Omit<uPlot.Options, 'width' | 'height'> {
  const style = getComputedStyle(element)
  const resolveColor = (name: string): string => style.getPropertyValue(name)
  const axis = {
    stroke: resolveColor('--muted'),
    grid: { stroke: resolveColor('--line'), width: 1 },
    ticks: { show: false },
    font: `11px ${style.fontFamily}`,
  }

  return {
    cursor: { sync: { key: 'charts' }, y: false, points: { size: 6 }, drag: { x: false, y: false } },
    hooks: { setCursor: [onCursorMove] },
    legend: { show: false },
    // The last time label may be centred on the right edge, so its right half needs room.
    padding: [8, 26, 0, 0],
    scales: {
      // The axis covers at least a minute, even if the node has just started.
      x: { range: (_plot, oldest, newest) => [Math.min(oldest, newest - secondsPerMinute), newest] },
      y: { range: (_plot, _min, max) => [0, Math.max(max * headroomFactor, 1)] },
    },
    axes: [
      {
        ...axis,
        size: 28,
        space: 80,
        values: (_plot, times, _axis, _space, step) => formatTimeLabels(times, step),
      },
      { ...axis, size: 54, incrs: gridSteps, values: (_plot, values) => values.map(format) },
    ],
    series: [
      // The first series is the time axis.
      {},
      ...lines.map(({ color: stroke, fill }) => ({
        stroke: resolveColor(stroke),
        ...(fill !== undefined && { fill: resolveColor(fill) }),
        width: 1.5,
        points: { show: false, size: 3, filter: listDots },
      })),
    ],
  }
}
