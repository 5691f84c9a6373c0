// Shows a run's attempts, each with its live output.
//
// All attempts write to one continuous output, and each attempt records the range of positions that it wrote.
// Only the tail of that output is kept, so an attempt's output may be partly or entirely gone.

import type { AttemptInfo, RunDetails } from '@quorate/client'
import type { JSX } from 'preact'
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { now } from '../../group/group.ts'
import { useWatch } from '../../group/hooks.ts'
import { SearchField } from '../../shared/components.tsx'
import { useRetainedState } from '../../shared/drafts.tsx'
import { formatNumber, formatRoughDuration } from '../../shared/format.ts'
import { AbsoluteTime } from '../../shared/times.tsx'
import { statusLabels } from './job-words.ts'
import { type Piece, splitOutput } from './terminal-text.ts'

/** Maximum number of characters to show, which is also as many as the nodes keep. */
const outputLengthMax = 64 * 1024

/** Number of attempts that the nodes keep besides the latest one. */
const earlierAttemptsMax = 10

/** Space to leave above a search match when scrolling to it. */
const matchMarginPx = 40

/** The terminal counts as scrolled to the bottom within this distance. */
const bottomTolerancePx = 20

interface OutputTail {
  readonly text: string

  /** Position just after the last character of `text`, within the run's whole output. */
  readonly end: number
}

function useOutput(run: number): OutputTail {
  const [output, setOutput] = useState<OutputTail>({ text: '', end: 0 })
  const [isComplete, setIsComplete] = useState(false)

  useWatch(
    ({ jobs }) => jobs.live.output,
    isComplete ? null : { run },
    (item, isFirst) => {
      if (isFirst) setOutput({ text: '', end: 0 })

      if (item.type === 'end') {
        setIsComplete(true)
      } else {
        setOutput(({ text }) => ({ text: (text + item.text).slice(-outputLengthMax), end: item.end }))
      }
    },
  )

  return output
}

/** Lists attempts, newest first. The newest is expanded or, during a search, every attempt with a match. */
export function Attempts({ run: { id, attempts } }: { readonly run: RunDetails }): JSX.Element {
  const output = useOutput(id)
  const [search, setSearch] = useRetainedState(`output search ${id}`, '')

  return (
    <section class="attempts">
      <header class="search">
        <h3>{attempts.length === 1 ? 'Output' : 'Attempts'}</h3>
        <SearchField
          label="Search in the output"
          hint="Search in the output"
          text={search}
          onInput={setSearch}
        />
      </header>
      {attempts.toReversed().map((attempt, index) => (
        <Attempt
          key={attempt.token}
          attempt={attempt}
          isNewest={index === 0}
          output={output}
          search={search}
        />
      ))}
      {attempts.length > earlierAttemptsMax && attempts[0]?.attempt !== 1 && (
        <p class="hint">Earlier attempts are not kept.</p>
      )}
    </section>
  )
}

interface AttemptProps {
  readonly attempt: AttemptInfo
  readonly isNewest: boolean
  readonly output: OutputTail
  readonly search: string
}

function Attempt({
  attempt: { attempt, node, token, status, message, startedMs, endedMs, output: range },
  isNewest,
  output,
  search,
}: AttemptProps): JSX.Element {
  const tailStart = output.end - output.text.length

  // While the attempt runs, the stream may be ahead of the recorded range.
  const end = endedMs === null ? output.end : range.end
  const text = output.text.slice(Math.max(0, range.start - tailStart), Math.max(0, end - tailStart))
  const droppedLength = Math.min(tailStart, end) - range.start

  const pieces = useMemo(() => splitOutput(text, search), [text, search])
  const lastMatchIndex = pieces.findLast(({ match }) => match !== null)?.match ?? -1
  const matchCount = lastMatchIndex + 1

  return (
    <details class={`attempt ${status}`} open={search === '' ? isNewest : matchCount > 0}>
      <summary>
        <b>Attempt {attempt}</b>
        <span class="result">{statusLabels[status]}</span>
        {node !== null && <span>node {node}</span>}
        <span>{formatRoughDuration((endedMs ?? now.value) - startedMs)}</span>
        {search !== '' && (
          <span class="tag">{matchCount === 0 ? 'not found' : `${formatNumber(matchCount)} found`}</span>
        )}
        {message !== '' && <span class="says">{message}</span>}
      </summary>
      <p class="hint">
        Started <AbsoluteTime ms={startedMs} /> with the fencing token {token}.
        {droppedLength > 0 &&
          ` The first ${formatNumber(droppedLength)} characters of its output were dropped.`}
        {end <= range.start &&
          (endedMs === null ? ' It has written nothing yet.' : ' It has written nothing.')}
      </p>
      {text !== '' && <Terminal pieces={pieces} search={search} />}
    </details>
  )
}

interface TerminalProps {
  readonly pieces: readonly Piece[]
  readonly search: string
}

/** Shows styled output and follows its end, unless the user scrolls up or searches. */
function Terminal({ pieces, search }: TerminalProps): JSX.Element {
  const scroller = useRef<HTMLPreElement>(null)
  const isAtEnd = useRef(true)

  useLayoutEffect(() => {
    if (isAtEnd.current && search === '') scroller.current?.scrollTo({ top: scroller.current.scrollHeight })
  }, [pieces])

  useEffect(() => {
    const firstMatch = scroller.current?.querySelector('mark')
    if (firstMatch) scroller.current?.scrollTo({ top: firstMatch.offsetTop - matchMarginPx })
  }, [search])

  return (
    <pre
      ref={scroller}
      class="terminal"
      // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard can scroll it
      tabIndex={0}
      onScroll={({ currentTarget: { scrollTop, clientHeight, scrollHeight } }) => {
        isAtEnd.current = scrollTop + clientHeight > scrollHeight - bottomTolerancePx
      }}
    >
      {pieces.map(renderPiece)}
    </pre>
  )
}

function renderPiece(
  { text, colour, background, decorations, match }: Piece,
  index: number,
): JSX.Element | string {
  if (match !== null) return <mark key={index}>{text}</mark>

  const classes = [...decorations]
  if (colour) classes.push('coloured')
  if (background) classes.push('grounded')
  if (classes.length === 0) return text

  return (
    <span key={index} class={classes.join(' ')} style={{ '--colour': colour, '--behind': background }}>
      {text}
    </span>
  )
}
