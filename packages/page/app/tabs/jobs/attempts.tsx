// The attempts of a run, each with its own output as it is written.

import type { AttemptInfo, RunDetails } from '@quorate/client'
import type { JSX } from 'preact'
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import { now, useWatch } from '../../group/group.ts'
import { At, Search } from '../../shared/components.tsx'
import { useKept } from '../../shared/drafts.tsx'
import { number, timeTaken } from '../../shared/format.ts'
import { words } from './job-words.ts'
import { type Piece, splitOutput } from './terminal-text.ts'

/** Maximum number of characters to show. The nodes do not keep more either. */
const outputMax = 64 * 1024

/** The end of a run's output. */
interface Output {
  readonly text: string
  /** Position after the last character of `text`. */
  readonly end: number
}

function useOutput(run: number): Output {
  const [output, setOutput] = useState<Output>({ text: '', end: 0 })
  const [isOver, setIsOver] = useState(false)
  useWatch(
    ({ jobs }) => jobs.live.output,
    isOver ? null : { run },
    (item, isFirst) => {
      if (isFirst) setOutput({ text: '', end: 0 })
      if (item.type === 'end') setIsOver(true)
      else setOutput(({ text }) => ({ text: (text + item.text).slice(-outputMax), end: item.end }))
    },
  )
  return output
}

/** The newest attempt comes first, and is open. */
export function Attempts({ run: { id, attempts } }: { readonly run: RunDetails }): JSX.Element {
  const output = useOutput(id)
  const [search, setSearch] = useKept(`output search ${id}`, '')
  return (
    <section class="attempts">
      <header class="search">
        <h3>{attempts.length === 1 ? 'Output' : 'Attempts'}</h3>
        <Search label="Search in the output" hint="Search in the output" text={search} onInput={setSearch} />
      </header>
      {attempts.toReversed().map((attempt, place) => (
        <Attempt
          key={attempt.token}
          attempt={attempt}
          isNewest={place === 0}
          output={output}
          search={search}
        />
      ))}
      {attempts.length > 10 && attempts[0]?.attempt !== 1 && (
        <p class="hint">Earlier attempts are not kept.</p>
      )}
    </section>
  )
}

function Attempt({
  attempt: { attempt, node, token, status, message, startedMs, endedMs, output: own },
  isNewest,
  output,
  search,
}: {
  readonly attempt: AttemptInfo
  readonly isNewest: boolean
  readonly output: Output
  readonly search: string
}): JSX.Element {
  const start = output.end - output.text.length
  // The stream can be ahead of the run's record.
  const end = endedMs === null ? output.end : own.end
  const text = output.text.slice(Math.max(0, own.start - start), Math.max(0, end - start))
  const dropped = Math.min(start, end) - own.start
  const pieces = useMemo(() => splitOutput(text, search), [text, search])
  const found = (pieces.findLast(({ match }) => match !== null)?.match ?? -1) + 1
  return (
    <details class={`attempt ${status}`} open={search === '' ? isNewest : found > 0}>
      <summary>
        <b>Attempt {attempt}</b>
        <span class="result">{words[status]}</span>
        {node !== null && <span>node {node}</span>}
        <span>{timeTaken((endedMs ?? now.value) - startedMs)}</span>
        {search !== '' && <span class="tag">{found === 0 ? 'not found' : `${number(found)} found`}</span>}
        {message !== '' && <span class="says">{message}</span>}
      </summary>
      <p class="hint">
        Started <At ms={startedMs} /> with the fencing token {token}.
        {dropped > 0 && ` The first ${number(dropped)} characters of its output were dropped.`}
        {end <= own.start && (endedMs === null ? ' It has written nothing yet.' : ' It has written nothing.')}
      </p>
      {text !== '' && <Terminal pieces={pieces} search={search} />}
    </details>
  )
}

/** The end stays in sight unless the user scrolls up or searches. */
function Terminal({
  pieces,
  search,
}: {
  readonly pieces: readonly Piece[]
  readonly search: string
}): JSX.Element {
  const box = useRef<HTMLPreElement>(null)
  const isAtEnd = useRef(true)
  useLayoutEffect(() => {
    if (isAtEnd.current && search === '') box.current?.scrollTo({ top: box.current.scrollHeight })
  }, [pieces])
  useEffect(() => {
    const first = box.current?.querySelector('mark')
    if (first) box.current?.scrollTo({ top: first.offsetTop - 40 })
  }, [search])
  return (
    <pre
      ref={box}
      class="terminal"
      // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard can scroll it
      tabIndex={0}
      onScroll={({ currentTarget: { scrollTop, clientHeight, scrollHeight } }) => {
        isAtEnd.current = scrollTop + clientHeight > scrollHeight - 20
      }}
    >
      {pieces.map(showPiece)}
    </pre>
  )
}

function showPiece({ text, colour, ground, decorations, match }: Piece, place: number): JSX.Element | string {
  if (match !== null) return <mark key={place}>{text}</mark>
  const classes = [...decorations, ...(colour ? ['coloured'] : []), ...(ground ? ['grounded'] : [])]
  if (classes.length === 0) return text
  return (
    <span key={place} class={classes.join(' ')} style={{ '--colour': colour, '--behind': ground }}>
      {text}
    </span>
  )
}
