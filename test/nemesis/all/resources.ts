// Collects samples of each node's resource use during a run, plots them, and checks for a memory leak.
//
// A restart would hide a leak, so the service on one node, the *steady node*, is never killed or restarted.
// After a warm-up period, its heap must stay nearly flat.

import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { slopePerMinute } from '../../../bench/memory/series.ts'
import type { Report } from './probe.ts'

const chartTitles = {
  heapMb: 'heap without code, after a full collection, MB',
  codeMb: 'compiled code, MB',
  residentMb: 'resident memory, MB',
  files: 'open files',
  diskMb: 'disk use, MB',
}

type Sample = Readonly<Record<'minute' | 'node' | keyof typeof chartTitles, number>>

interface HeapVerdict {
  /** Completes the sentence "The growth of the heap is …". */
  readonly description: string

  readonly isViolation: boolean
}

export const steadyNode = 1

/** Time after which all histories in the service have reached their size limits. */
const warmUpMinutes = 30

/** The heap rises and falls with each round of the workload, so a trend must span several rounds. */
const trendMinutesMin = 9

const heapMbPerMinuteMax = 0.1

/** Maximum age of the steady node's last sample. No fault pauses a service for this long. */
const sampleAgeMinutesMax = 5

const minuteMs = 60_000

/** The unit of `Stats.blocks`. */
const blockBytes = 512

export class Resources {
  readonly samples: Sample[] = []
  readonly #steadyPids = new Set<number>()

  /** @param atMs time since the start of the run */
  add(atMs: number, node: number, { heap, code, resident, files, pid }: Report, diskBytes: number): void {
    if (node === steadyNode) this.#steadyPids.add(pid)

    this.samples.push({
      minute: toMinutes(atMs),
      node,
      heapMb: toMb(heap - code),
      codeMb: toMb(code),
      residentMb: toMb(resident),
      files,
      diskMb: toMb(diskBytes),
    })
  }

  describeSteadyNode(): string {
    const sample = this.#lastSteadySample
    if (sample === undefined) return 'no sample yet'

    return [
      `heap ${sample.heapMb.toFixed(1)} MB`,
      `code ${sample.codeMb.toFixed(1)} MB`,
      `resident ${sample.residentMb.toFixed(0)} MB`,
      `${sample.files} files`,
      `disk ${sample.diskMb.toFixed(1)} MB`,
    ].join(', ')
  }

  get #lastSteadySample(): Sample | undefined {
    return this.samples.findLast(({ node }) => node === steadyNode)
  }

  /** Growth of the steady node's heap after the warm-up, excluding code; `null` if the run is too short. */
  get heapMbPerMinute(): number | null {
    const samples = this.samples.filter(({ node, minute }) => node === steadyNode && minute >= warmUpMinutes)
    const lastMinute = samples.at(-1)?.minute ?? 0
    if (lastMinute < warmUpMinutes + trendMinutesMin) return null

    return slopePerMinute(samples.map(({ minute, heapMb }) => ({ minute, value: heapMb })))
  }

  /** @param nowMs time since the start of the run */
  checkHeapGrowth(nowMs: number): HeapVerdict {
    // A restart is a violation, because the kernel may have killed the service for using too much memory.
    if (this.#steadyPids.size > 1) {
      return { description: 'unknown, because its service was restarted', isViolation: true }
    }

    const lastMinute = this.#lastSteadySample?.minute ?? 0
    if (nowMs / minuteMs - lastMinute > sampleAgeMinutesMax) {
      return { description: `unknown, because the samples end at minute ${lastMinute}`, isViolation: true }
    }

    const growth = this.heapMbPerMinute
    if (growth === null) {
      return { description: 'not judged, because the run is too short', isViolation: false }
    }

    return {
      description: `${growth.toFixed(3)} MB a minute after minute ${warmUpMinutes}; the goal is less than ${heapMbPerMinuteMax}`,
      isViolation: growth >= heapMbPerMinuteMax,
    }
  }

  formatCsv(): string {
    const columns = ['minute', 'node', ...Object.keys(chartTitles)] as (keyof Sample)[]
    const rows = this.samples.map((sample) => columns.map((column) => sample[column]))

    return [columns, ...rows].map((row) => `${row.join()}\n`).join('')
  }

  /** Returns an SVG with one chart for each resource, and a line for each node. */
  async plot(): Promise<string> {
    // Imported lazily, because the other workloads do not need these large libraries.
    const [{ parse, View }, { compile }] = await Promise.all([import('vega'), import('vega-lite')])

    const values = this.samples.map(({ node, ...sample }) => ({
      ...sample,
      node: node === steadyNode ? `${node} (never restarted)` : `${node}`,
    }))

    const { spec } = compile({
      background: 'white',
      data: { values },
      vconcat: Object.entries(chartTitles).map(([field, title]) => ({
        title,
        width: 620,
        height: 130,
        mark: { type: 'line', strokeWidth: 1 },
        encoding: {
          x: { field: 'minute', type: 'quantitative' },
          y: { field, type: 'quantitative', title: null },
          color: { field: 'node', type: 'nominal', legend: { orient: 'bottom' } },
        },
      })),
    })

    return new View(parse(spec), { renderer: 'none' }).toSVG()
  }
}

/** Returns the disk space that a file or folder uses, in bytes. Files may come and go during the scan. */
export function measureDiskUse(path: string): number {
  const stats = statSync(path, { throwIfNoEntry: false })
  if (stats === undefined) return 0
  if (!stats.isDirectory()) return stats.blocks * blockBytes

  return readdirSync(path).reduce((bytes, name) => bytes + measureDiskUse(join(path, name)), 0)
}

/** Rounds to two decimal places. */
function toMinutes(ms: number): number {
  return Math.round(ms / (minuteMs / 100)) / 100
}

/** Rounds to three decimal places. */
function toMb(bytes: number): number {
  return Math.round(bytes / 1000) / 1000
}
