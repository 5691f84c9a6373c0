// Formats the result of a bench: its figures as a table, and its `versions` as one line.

import { readFileSync } from 'node:fs'
import { cpus, release } from 'node:os'
import { join } from 'node:path'
import { root } from '@quorate/test-support/workspace'
import { type JudgedRow, reaches } from './bench.ts'

const headings = ['', 'value', 'unit', 'from … to', 'goal', '']
const rangeColumn = 3

/** Formats a number with about four significant digits, and without an exponent. */
export function formatValue(value: number): string {
  const digits = Math.max(0, 3 - Math.floor(Math.log10(Math.abs(value) || 1)))
  return value.toFixed(Math.min(digits, 6))
}

function cells(row: JudgedRow): string[] {
  const range = row.range?.map(formatValue).join(' … ') ?? ''
  const start = [row.name, formatValue(row.value), row.unit, range]
  if (row.goal === undefined) return [...start, '', '']
  const goal = `${row.better === 'higher' ? '≥' : '≤'} ${row.goal}`
  return [...start, goal, reaches(row, row.goal) ? 'ok' : 'MISSED']
}

/**
 * Returns an aligned table with the goals and whether they are reached. Leaves out an empty column of ranges.
 */
export function formatTable(rows: readonly JudgedRow[]): string {
  const all = [headings, ...rows.map(cells)]
  const lines = rows.some(({ range }) => range) ? all : all.map((line) => line.toSpliced(rangeColumn, 1))
  const widths = headings.map((_, column) => Math.max(...lines.map((line) => line[column]?.length ?? 0)))
  const pad = (text: string, column: number): string => {
    const width = widths[column] ?? 0
    return column === 1 ? text.padStart(width) : text.padEnd(width)
  }
  return lines.map((line) => line.map(pad).join('  ').trimEnd()).join('\n')
}

/** Returns the versions of Quorate, Node.js and the kernel, and the processor, by name. */
export function hostVersions(): Record<string, string> {
  const processors = cpus()
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version: string }
  return {
    quorate: version,
    node: process.version,
    kernel: release(),
    cpu: `${processors.length} × ${processors[0]?.model.trim() ?? 'unknown'}`,
  }
}

/** Returns names and versions in one line, such as `node v20.20.2, kernel 6.1.0`. */
export function formatVersions(versions: Readonly<Record<string, string>>): string {
  return Object.entries(versions)
    .map((pair) => pair.join(' '))
    .join(', ')
}
