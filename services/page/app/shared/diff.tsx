// A line-by-line comparison of two values.

import { structuredPatch } from 'diff'
import type { JSX } from 'preact'
import { formatFull } from './format.ts'

const contextLines = 2
const diffTimeoutMs = 100
const hunkSeparator = '  ⋯'

interface DiffProps {
  readonly before: unknown
  readonly after: unknown
}

/** Shows the lines that differ, with some context around them. `undefined` stands for an absent value. */
export function Diff({ before, after }: DiffProps): JSX.Element {
  const lines = diffLines(before, after)
  if (lines === null) return <p class="hint">The values are too different to compare them here.</p>
  if (lines.length === 0) return <p class="hint">The value stayed the same.</p>

  return (
    <pre class="difference">
      {lines.map((line, index) => (
        <span key={index} class={classifyLine(line)}>
          {`${line}\n`}
        </span>
      ))}
    </pre>
  )
}

function classifyLine(line: string): string {
  if (line.startsWith('+')) return 'added'
  if (line.startsWith('-')) return 'removed'
  return ''
}

/** Returns the lines of a unified diff, or `null` if the comparison times out. */
function diffLines(before: unknown, after: unknown): string[] | null {
  const options = { context: contextLines, timeout: diffTimeoutMs }
  const patch = structuredPatch('', '', toText(before), toText(after), '', '', options)
  if (!patch) return null

  return patch.hunks.flatMap(({ lines }, index) => (index === 0 ? lines : [hunkSeparator, ...lines]))
}

function toText(value: unknown): string {
  return value === undefined ? '' : `${formatFull(value)}\n`
}
