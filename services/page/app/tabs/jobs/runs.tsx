// The run list and the details of one run. A run is one execution of a job, and may take several attempts.

import type { JobInfo, RunDetails, RunInfo, RunStatus } from '@quorate/client'
import type { JSX } from 'preact'
import { useEffect, useMemo, useState } from 'preact/hooks'
import { now } from '../../group/group.ts'
import { leaseRefreshKey, useCommand, useQuery } from '../../group/hooks.ts'
import { linkInTab, linkTo, navigate, route } from '../../shared/address.ts'
import { EmptyState, ErrorMessage, RoleButton, TwoClickButton } from '../../shared/components.tsx'
import { useRetainedState } from '../../shared/drafts.tsx'
import { formatNumber, formatRoughDuration } from '../../shared/format.ts'
import { PagedRows } from '../../shared/paged-rows.tsx'
import { AbsoluteTime, RelativeTime } from '../../shared/times.tsx'
import { Attempts } from './attempts.tsx'
import { JobToolbar, Select } from './job-tools.tsx'
import { statusLabels, triggerPhrases } from './job-words.ts'

/** Duration of the current or last attempt; `null` before the first attempt and between two attempts. */
export function attemptDurationMs({ status, startedMs, endedMs }: RunInfo, nowMs: number): number | null {
  if (startedMs === null || status === 'waiting') return null
  return (endedMs ?? nowMs) - startedMs
}

/** A small marker for a run's status. Failures are taller, so that they stand out even without colour. */
export function StatusMark({ status }: { readonly status: RunStatus }): JSX.Element {
  return (
    <i class={`mark ${status}`} role="img" aria-label={statusLabels[status]} title={statusLabels[status]} />
  )
}

/** One line in a list of runs. Passing `job` adds a column with the job's name. */
export function RunRow({ run, job }: { readonly run: RunInfo; readonly job?: string }): JSX.Element {
  const { status, dueMs, node, attempt, message } = run
  const durationMs = attemptDurationMs(run, now.value)

  const remarks: string[] = []
  if (attempt > 1) remarks.push(`attempt ${attempt}`)
  if (message) remarks.push(message)

  return (
    <span class={job === undefined ? 'run-row' : 'runs-row'}>
      <StatusMark status={status} />
      {job !== undefined && (
        <span class="name" title={job}>
          {job}
        </span>
      )}
      <AbsoluteTime ms={dueMs} />
      <span>{durationMs === null ? statusLabels[status] : formatRoughDuration(durationMs)}</span>
      <span>{node !== null && `node ${node}`}</span>
      <span class="value" title={message}>
        {remarks.join(', ')}
      </span>
    </span>
  )
}

export function RunList({ refreshKey }: { readonly refreshKey: number }): JSX.Element {
  const [text, setText] = useRetainedState('run search', '')
  const [status, setStatus] = useRetainedState<RunStatus | ''>('run status', '')

  // Searching all output is too expensive for the node to repeat on every change.
  const searchRefreshKey = useMemo(() => refreshKey, [leaseRefreshKey.value])

  return (
    <>
      <JobToolbar searchLabel="Runs whose output contains" text={text} onSearch={setText}>
        <Select
          label="Result"
          titles={{ '': 'All results', ...statusLabels }}
          value={status}
          onChange={setStatus}
        />
      </JobToolbar>
      <PagedRows
        label="Runs, the newest first"
        list="runs"
        query={({ jobs }) => jobs.query.runs}
        input={{ text: text || undefined, status: status || undefined }}
        refreshKey={text === '' ? refreshKey : searchRefreshKey}
        columns={['', 'Job', 'Due', 'Took', 'Node', '']}
        empty={
          text === '' && status === '' ? (
            <EmptyState title="No job has run yet">
              Choose one of the <a href="#/jobs">jobs</a> and press “Run now”, or wait until it is due.
            </EmptyState>
          ) : (
            'No run matches.'
          )
        }
        keyOf={({ id }: RunInfo) => `${id}`}
        selected={route.value[2] ?? ''}
        onSelect={({ job, id }, { byKeyboard }) => navigate(linkTo('runs', job, id), { replace: byKeyboard })}
      >
        {(run) => <RunRow run={run} job={run.job} />}
      </PagedRows>
    </>
  )
}

interface StartButtonProps {
  readonly job: JobInfo
  readonly class?: string
  readonly children: string
}

/** Starts a job manually, and then opens its new run. */
export function StartButton({ job: { name, running }, ...buttonProps }: StartButtonProps): JSX.Element {
  const command = useCommand()

  // A start usually fails because of a run in progress, so its error is outdated when the last run has finished.
  const [isErrorOutdated, setIsErrorOutdated] = useState(false)
  useEffect(() => {
    if (running === 0) setIsErrorOutdated(true)
  }, [running])

  const onStarted = ({ runs: [id] }: { readonly runs: readonly number[] }): string => {
    if (id !== undefined) navigate(linkInTab(name, id))
    return `Started ${name}.`
  }

  const start = (): void => {
    setIsErrorOutdated(false)
    void command.run(({ jobs }) => jobs.submit.run({ job: name }), onStarted)
  }

  return (
    <>
      <RoleButton needs="client" {...buttonProps} disabled={command.isRunning} onClick={start} />
      {!isErrorOutdated && <ErrorMessage error={command.error} />}
    </>
  )
}

interface RunViewProps {
  readonly job: JobInfo
  readonly id: number
  readonly refreshKey: number
}

export function RunView({ job, id, refreshKey }: RunViewProps): JSX.Element {
  const { data: run, error } = useQuery(({ jobs }) => jobs.query.getRun, { run: id }, refreshKey)
  const command = useCommand()
  if (error?.code === 'not-found') return <p class="empty">This run is no longer kept.</p>
  if (run === undefined) return <ErrorMessage error={error} />
  if (run.job !== job.name) {
    return (
      <p class="empty">
        Run {formatNumber(id)} belongs to the job <a href={linkInTab(run.job, id)}>{run.job}</a>.
      </p>
    )
  }

  const stop = (): unknown => command.run(({ jobs }) => jobs.submit.stop({ run: id }), `Stopped run ${id}.`)

  // Each attempt shows its own message, which need not be repeated for the run.
  const hasDistinctMessage = run.message !== '' && run.message !== run.attempts.at(-1)?.message

  return (
    <>
      <header class="run">
        <h3>
          <StatusMark status={run.status} /> Run {formatNumber(id)} {statusLabels[run.status]}
        </h3>
        {run.endedMs !== null ? (
          <StartButton job={job}>Run again</StartButton>
        ) : (
          <TwoClickButton
            action="Stop"
            subject={`run ${id}`}
            class="danger"
            disabled={command.isRunning}
            onConfirm={stop}
          />
        )}
      </header>
      <ErrorMessage error={command.error} />
      {hasDistinctMessage && <p class={`says ${run.status}`}>{run.message}</p>}
      <RunFacts run={run} />
      {run.attempts.length > 0 && <Attempts run={run} />}
    </>
  )
}

function RunFacts({ run }: { readonly run: RunDetails }): JSX.Element {
  const { dueMs, untilMs, node, attempts, nextAttemptMs, exitCode } = run

  const dueTime = (
    <>
      <AbsoluteTime ms={dueMs} />
      {untilMs !== null && (
        <>
          {' '}
          to <AbsoluteTime ms={untilMs} />
        </>
      )}
    </>
  )

  const facts: { name: string; value: JSX.Element | string }[] = [
    { name: 'Started by', value: <CauseText run={run} /> },
    { name: 'Due', value: dueTime },
  ]
  if (attempts.length === 0 && node !== null) facts.push({ name: 'Node', value: `${node}` })
  if (nextAttemptMs !== null) facts.push({ name: 'Next attempt', value: <RelativeTime ms={nextAttemptMs} /> })
  if (exitCode !== null) facts.push({ name: 'Exit code', value: `${exitCode}` })

  return (
    <dl class="summary">
      {facts.map(({ name, value }) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  )
}

/** Completes the phrase "Started by". */
function CauseText({ run: { cause } }: { readonly run: RunInfo }): JSX.Element {
  if (cause.type === 'schedule') return <>its schedule</>
  if (cause.type === 'person') return <>{cause.by === 'anybody' ? 'hand' : cause.by}</>

  const { job, on, run } = cause

  return (
    <>
      <a href={run === null ? linkInTab(job) : linkInTab(job, run)}>{job}</a>, which {triggerPhrases[on]}
    </>
  )
}
