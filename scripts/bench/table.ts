// Formats a benchmark's results as a table, and the versions that it ran with as one line.

import { readFileSync } from 'node:fs'
import { cpus, release } from 'node:os'
import { join } from 'node:path'
import { root } from '@quorate/test-support/workspace'
import type { Row } from './bench.ts'
import { formatThreshold, meets, type Threshold, type Thresholds } from './thresholds.ts'

const headings = ['', 'value', 'unit', 'from … to', 'threshold', '']
const valueColumn = 1
const rangeColumn = 3

const significantDigits = 4
const decimalsMax = 6

/** Formats a number with about four significant digits, and without an exponent. */
export function formatValue(value: number): string {
  const integerDigits = 1 + Math.floor(Math.log10(Math.abs(value) || 1))
  const decimals = Math.max(0, significantDigits - integerDigits)
  return value.toFixed(Math.min(decimals, decimalsMax))
}

function formatCells(row: Row, threshold: Threshold | undefined): string[] {
  const range = row.range?.map(formatValue).join(' … ') ?? ''
  const measurement = [row.name, formatValue(row.value), row.unit, range]
  if (threshold === undefined) return [...measurement, '', '']

  return [...measurement, formatThreshold(row, threshold), meets(row, threshold) ? 'ok' : 'MISSED']
}

/** Returns an aligned table of results and thresholds. The range column is omitted if it would be empty. */
export function formatTable(rows: readonly Row[], thresholds: Thresholds): string {
  const all = [headings, ...rows.map((row) => formatCells(row, thresholds[row.name]))]
  const lines = rows.some(({ range }) => range) ? all : all.map((line) => line.toSpliced(rangeColumn, 1))

  const widths = headings.map((_, column) => Math.max(...lines.map((line) => line[column]?.length ?? 0)))
  const pad = (text: string, column: number): string => {
    const width = widths[column] ?? 0
    return column === valueColumn ? text.padStart(width) : text.padEnd(width)
  }

  return lines.map((line) => line.map(pad).join('  ').trimEnd()).join('\n')
}

/** Returns the versions of Quorate, Node.js and the kernel, and the CPU model. */
export function hostVersions(): Record<string, string> {
  const cores = cpus()
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version: string }

  return {
    quorate: version,
    node: process.version,
    kernel: release(),
    cpu: `${cores.length} × ${cores[0]?.model.trim() ?? 'unknown'}`,
  }
}

/** Returns names and versions in one line, such as `node v20.20.2, kernel 6.1.0`. */
export function formatVersions(versions: Readonly<Record<string, string>>): string {
  return Object.entries(versions)
    .map((pair) => pair.join(' '))
    .join(', ')
}
