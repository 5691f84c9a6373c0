// Runs of jobs, and their output as it is written.

import type { RunDetails, RunInfo, RunStatus } from '@quorate/client'
import type { JSX } from 'preact'
import { now, useCommand, useQuery } from '../../group/group.ts'
import { linkBeside, linkTo, route, show } from '../../shared/address.ts'
import { At, Empty, Moment, Problem, RoleButton, SureButton } from '../../shared/components.tsx'
import { useKept } from '../../shared/drafts.tsx'
import { number, timeTaken } from '../../shared/format.ts'
import { PagedRows } from '../../shared/paged-rows.tsx'
import { Attempts } from './attempts.tsx'
import { JobTools, Select } from './job-tools.tsx'
import { events, words } from './job-words.ts'

/** Duration of the current or last attempt; `null` before the first attempt and between two attempts. */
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
  const [text, setText] = useKept('run search', '')
  const [status, setStatus] = useKept<RunStatus | ''>('run status', '')
  return (
    <>
      <JobTools search="Runs whose output contains" text={text} onSearch={setText}>
        <Select label="Result" titles={{ '': 'All results', ...words }} value={status} onChange={setStatus} />
      </JobTools>
      <PagedRows
        label="Runs, the newest first"
        list="runs"
        query={({ jobs }) => jobs.query.runs}
        input={{ text: text || undefined, status: status || undefined }}
        // A search through all outputs costs the node too much to repeat it with each change.
        news={text === '' ? news : 0}
        columns={['', 'Job', 'Due', 'Took', 'Node', '']}
        empty={
          text === '' && status === '' ? (
            <Empty title="No job has run yet">
              Choose one of the <a href="#/jobs">jobs</a> and press “Run now”, or wait until it is due.
            </Empty>
          ) : (
            'No run matches.'
          )
        }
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
  const start = (): unknown => run(({ jobs }) => jobs.submit.run({ job }), started)
  return (
    <>
      <RoleButton needs="client" {...button} disabled={isRunning} onClick={start} />
      <Problem error={error} />
    </>
  )
}

export function RunView({ id, news }: { readonly id: number; readonly news: number }): JSX.Element {
  const { data: run, error } = useQuery(({ jobs }) => jobs.query.getRun, { run: id }, news)
  const command = useCommand()
  if (error?.code === 'not-found') return <p class="empty">This run is no longer kept.</p>
  if (run === undefined) return <Problem error={error} />
  const stop = (): unknown => command.run(({ jobs }) => jobs.submit.stop({ run: id }), `Stopped run ${id}.`)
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
      {run.message !== '' && run.message !== run.attempts.at(-1)?.message && (
        <p class={`says ${run.status}`}>{run.message}</p>
      )}
      <RunFacts run={run} />
      {run.attempts.length > 0 && <Attempts run={run} />}
    </>
  )
}

function RunFacts({ run }: { readonly run: RunDetails }): JSX.Element {
  const { dueMs, untilMs, node, attempts, nextAttemptMs, exitCode } = run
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
    ['Node', attempts.length === 0 && node !== null && `${node}`],
    ['Next attempt', nextAttemptMs !== null && <Moment ms={nextAttemptMs} />],
    ['Exit code', exitCode !== null && `${exitCode}`],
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
