// The report's tables for the comparison of an embedded replica with hashicorp/raft.

import { callerCounts } from '../raft/steps.ts'
import { formatNumber, formatTable, formatWithFactor, notMeasured } from './markdown.ts'
import type { RowsByName } from './raw-results.ts'

interface Line {
  readonly result: string
  readonly title: string
}

const singleLine: Line = { result: 'write_1_ms', title: 'a single put, ms' }
const peakLine: Line = { result: 'write_peak_per_s', title: 'puts/s at the peak' }

const rateLine = (callers: number): Line => ({
  result: `write_${callers}_per_s`,
  title: `puts/s, ${callers.toLocaleString('en')} in flight`,
})

export function formatReadmeRaft(rows: RowsByName): string {
  return formatLines(rows, [peakLine, rateLine(64), singleLine])
}

export function formatRaft(rows: RowsByName): string {
  return formatLines(rows, [singleLine, ...callerCounts.map(rateLine), peakLine])
}

function formatLines(rows: RowsByName, lines: readonly Line[]): string {
  const body = lines.map(({ result, title }) => {
    const ours = rows.get(`embedded_${result}`)
    const peer = rows.get(`raft_${result}`)
    if (ours === undefined || peer === undefined) return [title, notMeasured, '']

    return [title, formatWithFactor(ours, peer.value), formatNumber(peer.value)]
  })

  return formatTable(['', 'Quorate, embedded', 'hashicorp/raft'], body)
}
