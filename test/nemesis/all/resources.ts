// The resources of each node during a run: their samples, their plot, and the goal for the heap.

import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { slopePerMinute } from '../../../bench/memory/series.ts'
import type { Report } from './probe.ts'

const titles = {
  heapMb: 'heap without code, after a full collection, MB',
  codeMb: 'compiled code, MB',
  residentMb: 'resident memory, MB',
  files: 'open files',
  diskMb: 'disk use, MB',
}

type Sample = Readonly<Record<'minute' | 'node' | keyof typeof titles, number>>

/** The service of this node runs from the beginning to the end. */
export const steadyNode = 1

/** All histories have reached their bounds by this minute. */
const warmMinutes = 30
/** The heap rises and falls with each round. So its growth means something only over several rounds. */
const judgedMinutesMin = 9
const heapMbPerMinuteMax = 0.1
/** Longer than any pause by a fault. */
const silentMinutesMax = 5

const inMb = (bytes: number): number => Math.round(bytes / 1000) / 1000

export class Resources {
  readonly samples: Sample[] = []
  readonly #steadyPids = new Set<number>()

  add(atMs: number, node: number, { heap, code, resident, files, pid }: Report, diskBytes: number): void {
    if (node === steadyNode) this.#steadyPids.add(pid)
    const minute = Math.round(atMs / 600) / 100
    this.samples.push({
      minute,
      node,
      heapMb: inMb(heap - code),
      codeMb: inMb(code),
      residentMb: inMb(resident),
      files,
      diskMb: inMb(diskBytes),
    })
  }

  /** The last sample of the steady node, for people. */
  get latest(): string {
    const last = this.samples.findLast(({ node }) => node === steadyNode)
    if (last === undefined) return 'no sample yet'
    const { heapMb, codeMb, residentMb, files, diskMb } = last
    return `heap ${heapMb.toFixed(1)} MB, code ${codeMb.toFixed(1)} MB, resident ${residentMb.toFixed(0)} MB, ${files} files, disk ${diskMb.toFixed(1)} MB`
  }

  /**
   * Growth of the steady node's heap without code after `warmMinutes`; `null` if the run was too short to
   * say.
   */
  get heapMbPerMinute(): number | null {
    const warm = this.samples.filter(({ node, minute }) => node === steadyNode && minute >= warmMinutes)
    if ((warm.at(-1)?.minute ?? 0) < warmMinutes + judgedMinutesMin) return null
    return slopePerMinute(warm.map(({ minute, heapMb }) => ({ minute, value: heapMb })))
  }

  /** Says how the heap has grown until `nowMs`, and whether this misses the goal. */
  judge(nowMs: number): { readonly text: string; readonly isViolation: boolean } {
    // The kernel may have killed the service for its memory.
    if (this.#steadyPids.size > 1) {
      return { text: 'unknown, because its service was restarted', isViolation: true }
    }
    const lastMinute = this.samples.findLast(({ node }) => node === steadyNode)?.minute ?? 0
    if (nowMs / 60_000 - lastMinute > silentMinutesMax) {
      return { text: `unknown, because the samples end at minute ${lastMinute}`, isViolation: true }
    }
    const growth = this.heapMbPerMinute
    if (growth === null) return { text: 'not judged, because the run is too short', isViolation: false }
    return {
      text: `${growth.toFixed(3)} MB a minute after minute ${warmMinutes}; the goal is less than ${heapMbPerMinuteMax}`,
      isViolation: growth >= heapMbPerMinuteMax,
    }
  }

  formatCsv(): string {
    const columns = ['minute', 'node', ...Object.keys(titles)] as (keyof Sample)[]
    const rows = this.samples.map((sample) => columns.map((column) => sample[column]))
    return [columns, ...rows].map((row) => `${row.join()}\n`).join('')
  }

  /** Returns an SVG with one chart for each resource, and a line for each node. */
  async draw(): Promise<string> {
    // The other workloads do not need these large libraries.
    const [{ parse, View }, { compile }] = await Promise.all([import('vega'), import('vega-lite')])
    const values = this.samples.map(({ node, ...sample }) => ({
      ...sample,
      node: node === steadyNode ? `${node} (never restarted)` : `${node}`,
    }))
    const { spec } = compile({
      background: 'white',
      data: { values },
      vconcat: Object.entries(titles).map(([field, title]) => ({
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

/** Returns the bytes that a folder takes on its disk. Its files may come and go meanwhile. */
export function measureFolder(path: string): number {
  const found = statSync(path, { throwIfNoEntry: false })
  if (!found?.isDirectory()) return 512 * (found?.blocks ?? 0)
  return readdirSync(path).reduce((bytes, name) => bytes + measureFolder(join(path, name)), 0)
}
