// Runs of jobs, and their output as it is written.

import type { RunInfo, RunStatus } from '@quorate/client'
import type { JSX } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { linkBeside, linkTo, route, show } from './address.ts'
import { At, Moment, Problem, RoleButton, Search, SureButton } from './components.tsx'
import { number, timeTaken } from './format.ts'
import { now, useAnswer, useCommand, useEvents } from './group.ts'
import { JobTools, pathOf, Select } from './job-tools.tsx'
import { events } from './job-words.ts'
import { PagedRows } from './paged-rows.tsx'

export const words: Readonly<Record<RunStatus, string>> = {
  waiting: 'waiting',
  running: 'running',
  succeeded: 'succeeded',
  failed: 'failed',
  'timed-out': 'timed out',
  lost: 'lost with its node',
  stopped: 'stopped',
  skipped: 'skipped',
  missed: 'missed',
}

/** Duration of the present or last attempt; `null` before the first attempt and between two attempts. */
export const durationOf = ({ status, startedMs, endedMs }: RunInfo, nowMs: number): number | null =>
  startedMs === null || status === 'waiting' ? null : (endedMs ?? nowMs) - startedMs

/** A small sign for the status of a run. Failures are taller, so that they stand out without colours too. */
export const Mark = ({ status }: { readonly status: RunStatus }): JSX.Element => (
  <i class={`mark ${status}`} role="img" aria-label={words[status]} title={words[status]} />
)

export function RunRow({ run, job }: { readonly run: RunInfo; readonly job?: string }): JSX.Element {
  const { status, dueMs, node, attempt, message } = run
  const length = durationOf(run, now.value)
  return (
    <span class={job === undefined ? 'run-row' : 'runs-row'}>
      <Mark status={status} />
      {job !== undefined && (
        <span class="name" title={job}>
          {job}
        </span>
      )}
      <At ms={dueMs} />
      <span>{length === null ? words[status] : timeTaken(length)}</span>
      <span>{node !== null && `node ${node}`}</span>
      <span class="value" title={message}>
        {[attempt > 1 && `attempt ${attempt}`, message].filter(Boolean).join(', ')}
      </span>
    </span>
  )
}

export function RunList({ news }: { readonly news: number }): JSX.Element {
  const [text, setText] = useState('')
  const [status, setStatus] = useState<RunStatus | ''>('')
  return (
    <>
      <JobTools search="Runs whose output contains" text={text} onSearch={setText}>
        <Select label="Result" titles={{ '': 'All results', ...words }} value={status} onChange={setStatus} />
      </JobTools>
      <PagedRows
        label="Runs, the newest first"
        list="runs"
        query={{ text, status }}
        // A search through all outputs costs the node too much to repeat it with each change.
        news={text === '' ? news : 0}
        columns={['', 'Job', 'Due', 'Took', 'Node', '']}
        empty={text === '' && status === '' ? 'No job has run yet.' : 'No run matches.'}
        keyOf={({ id }: RunInfo) => `${id}`}
        selected={route.value[2] ?? ''}
        onSelect={({ job, id }, byKey) => show(linkTo('runs', job, id), byKey)}
      >
        {(run) => <RunRow run={run} job={run.job} />}
      </PagedRows>
    </>
  )
}

/** Starts a job by hand, and then shows its new run. */
export function StartButton({
  job,
  ...button
}: {
  readonly job: string
  readonly class?: string
  readonly children: string
}): JSX.Element {
  const { run, error, isRunning } = useCommand()
  const started = ({ runs: [id] }: { readonly runs: readonly number[] }): string => {
    if (id !== undefined) show(linkBeside(job, id))
    return `Started ${job}.`
  }
  const start = (): unknown => run(`${pathOf(job)}/runs`, { method: 'POST' }, started)
  return (
    <>
      <RoleButton needs="client" {...button} disabled={isRunning} onClick={start} />
      <Problem error={error} />
    </>
  )
}

export function RunView({ id, news }: { readonly id: number; readonly news: number }): JSX.Element {
  const { data: run, error } = useAnswer<RunInfo>(`runs/${id}`, news)
  const command = useCommand()
  if (error?.code === 'not-found') return <p class="empty">This run is no longer kept.</p>
  if (run === undefined) return <Problem error={error} />
  const stop = (): unknown => command.run(`runs/${id}/stop`, { method: 'POST' }, `Stopped run ${id}.`)
  return (
    <>
      <header class="run">
        <h3>
          <Mark status={run.status} /> Run {number(id)} {words[run.status]}
        </h3>
        {run.endedMs !== null ? (
          <StartButton job={run.job}>Run again</StartButton>
        ) : (
          <SureButton
            action="Stop"
            subject={`run ${id}`}
            class="danger"
            disabled={command.isRunning}
            onSure={stop}
          />
        )}
      </header>
      <Problem error={command.error} />
      {run.message !== '' && <p class={`says ${run.status}`}>{run.message}</p>}
      <RunFacts run={run} />
      {run.attempt > 0 && <Output id={id} />}
    </>
  )
}

function RunFacts({ run }: { readonly run: RunInfo }): JSX.Element {
  const { dueMs, untilMs, node, attempt, nextAttemptMs, exitCode, token } = run
  const length = durationOf(run, now.value)
  const facts: readonly (readonly [string, JSX.Element | string | false])[] = [
    ['Started by', <CauseText run={run} />],
    [
      'Due',
      <>
        <At ms={dueMs} />
        {untilMs !== null && (
          <>
            {' '}
            to <At ms={untilMs} />
          </>
        )}
      </>,
    ],
    ['Took', length !== null && timeTaken(length)],
    ['Node', node !== null && `${node}`],
    ['Attempt', attempt > 0 && `${attempt}`],
    ['Next attempt', nextAttemptMs !== null && <Moment ms={nextAttemptMs} />],
    ['Exit code', exitCode !== null && `${exitCode}`],
    ['Fencing token', token > 0 && `${token}`],
  ]
  return (
    <dl class="summary">
      {facts
        .filter(([, value]) => value !== false)
        .map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
    </dl>
  )
}

function CauseText({ run: { cause } }: { readonly run: RunInfo }): JSX.Element {
  if (cause.type === 'schedule') return <>its schedule</>
  if (cause.type === 'person') return <>{cause.by === 'anybody' ? 'hand' : cause.by}</>
  const { job, on, run } = cause
  return (
    <>
      <a href={run === null ? linkBeside(job) : linkBeside(job, run)}>{job}</a>, which {events[on]}
    </>
  )
}

/** Highest number of characters to show. The nodes do not keep more either. */
const outputMax = 64 * 1024

/** The output so far. It grows while the run writes, and the end stays in sight unless the user scrolls up. */
function Output({ id }: { readonly id: number }): JSX.Element {
  const [{ text, end }, setOutput] = useState({ text: '', end: 0 })
  const [isOver, setIsOver] = useState(false)
  const [search, setSearch] = useState('')
  const box = useRef<HTMLPreElement>(null)
  const isAtEnd = useRef(true)
  useEvents(isOver ? null : `runs/${id}/output/events`, {
    open() {
      setOutput({ text: '', end: 0 })
    },
    event(name, data: { readonly text: string; readonly end: number }) {
      if (name === 'output')
        setOutput((before) => ({ text: (before.text + data.text).slice(-outputMax), end: data.end }))
      if (name === 'end') setIsOver(true)
    },
  })
  useLayoutEffect(() => {
    if (isAtEnd.current && search === '') box.current?.scrollTo({ top: box.current.scrollHeight })
  }, [text, search])
  const parts = search === '' ? [text] : splitAt(text, search)
  const found = (parts.length - 1) / 2
  return (
    <section class="output">
      <header class="search">
        <h3>Output</h3>
        <Search label="Search in the output" hint="Search in the output" text={search} onInput={setSearch} />
        {search !== '' && <span class="hint">{found === 0 ? 'not found' : `${number(found)} found`}</span>}
      </header>
      {end > text.length && (
        <p class="hint">The first {number(end - text.length)} characters were dropped.</p>
      )}
      <pre
        ref={box}
        // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard can scroll it
        tabIndex={0}
        onScroll={({ currentTarget: { scrollTop, clientHeight, scrollHeight } }) => {
          isAtEnd.current = scrollTop + clientHeight > scrollHeight - 20
        }}
      >
        {end === 0 ? (
          isOver ? (
            'The run has written nothing.'
          ) : (
            'The run has written nothing yet.'
          )
        ) : (
          <Marked parts={parts} />
        )}
      </pre>
    </section>
  )
}

/** Splits a text before and after each match of `search`. Every second part is a match. */
function splitAt(text: string, search: string): string[] {
  const pattern = search.replace(/[.*+?^${}()|[\]\\]/g, '\\$&')
  return text.split(new RegExp(`(${pattern})`, 'i'))
}

function Marked({ parts }: { readonly parts: readonly string[] }): JSX.Element {
  const first = useRef<HTMLElement>(null)
  useEffect(() => first.current?.scrollIntoView({ block: 'nearest' }), [parts[1]])
  return (
    <>
      {parts.map((part, place) =>
        place % 2 === 0 ? (
          part
        ) : (
          <mark key={place} ref={place === 1 ? first : null}>
            {part}
          </mark>
        ),
      )}
    </>
  )
}
