// The details pane of the Jobs tab: one job with its actions, its spec and its history.

import type { JobDetails, JobInfo, RunInfo } from '@quorate/client'
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { isRestricted, mayUse, now } from '../../group/group.ts'
import { useCommand, useQuery } from '../../group/hooks.ts'
import { linkInTab, linkTo, linkToSubject, navigate } from '../../shared/address.ts'
import { ConfirmDialog, ErrorMessage, RoleButton } from '../../shared/components.tsx'
import { formatDayAndTime, formatFull, formatRoughDuration } from '../../shared/format.ts'
import { RelativeTime } from '../../shared/times.tsx'
import { EditJob, MissingJob } from './job-form.tsx'
import { DueTimes } from './job-tools.tsx'
import { describePlacement, describeRules, describeSchedule, statusLabels } from './job-words.ts'
import { attemptDurationMs, RunRow, RunView, StartButton } from './runs.tsx'

interface JobViewProps {
  readonly name: string

  /** The ID of the run to show, `edit` for the editor, or empty for the job itself. */
  readonly run: string

  readonly refreshKey: number
}

export function JobView({ name, run, refreshKey }: JobViewProps): JSX.Element {
  const { data: job, error } = useQuery(({ jobs }) => jobs.query.get, { job: name }, refreshKey)
  if (error?.code === 'not-found') return <MissingJob name={name} />
  if (job === undefined) return <ErrorMessage error={error} />

  const content =
    run === '' ? (
      <Facts job={job} />
    ) : (
      <RunView key={run} job={job} id={Number(run)} refreshKey={refreshKey} />
    )

  return (
    <>
      <header>
        <h2>
          {run === '' ? name : <a href={linkInTab(name)}>{name}</a>}
          <StateTags job={job} />
        </h2>
      </header>
      <ErrorMessage error={error} />
      {run === 'edit' ? (
        <EditJob job={job} />
      ) : (
        <>
          {run === '' && <Actions job={job} />}
          <DurationBars runs={job.runs} selected={run} />
          {content}
        </>
      )}
    </>
  )
}

export function StateTags({ job }: { readonly job: JobInfo }): JSX.Element {
  return (
    <>
      {listStateTags(job).map(({ text, className }) => (
        <span key={text} class={`tag ${className}`}>
          {text}
        </span>
      ))}
    </>
  )
}

interface StateTag {
  readonly text: string
  readonly className: string
}

/** A job can be in several states at a time. It is `ok` if it has succeeded and no other state applies. */
function listStateTags(job: JobInfo): StateTag[] {
  const tags: StateTag[] = []
  if (job.isBroken) tags.push({ text: 'failed', className: 'failed' })
  if (job.isOverdue) tags.push({ text: 'overdue', className: 'failed' })
  if (job.nodes.length === 0) tags.push({ text: 'no node', className: 'warn' })
  if (job.running > 0) {
    tags.push({ text: job.last?.status === 'waiting' ? 'waiting' : 'running', className: 'running' })
  }
  if (job.isPaused) tags.push({ text: 'paused', className: '' })
  if (tags.length > 0) return tags

  if (job.lastSuccessMs !== null) return [{ text: 'ok', className: 'succeeded' }]
  if (job.last === null) return [{ text: 'new', className: '' }]
  return [{ text: statusLabels[job.last.status], className: '' }]
}

function Actions({ job }: { readonly job: JobDetails }): JSX.Element {
  const { name, spec, revision, isPaused } = job
  const command = useCommand()
  const [isDeleting, setIsDeleting] = useState(false)

  // Users who are restricted to prefixes may only save jobs with a handler.
  const isEditable = !isRestricted.value || spec.handler !== undefined

  const togglePause = (): void => {
    const successNotice = isPaused ? `Resumed ${name}.` : `Paused ${name}.`
    void command.run(({ jobs }) => jobs.submit.pause({ job: name, paused: !isPaused }), successNotice)
  }

  return (
    <>
      <div class="actions">
        <StartButton job={job} class="primary">
          Run now
        </StartButton>
        <RoleButton needs="operator" disabled={command.isRunning} onClick={togglePause}>
          {isPaused ? 'Resume' : 'Pause'}
        </RoleButton>
        {isEditable && (
          <>
            <RoleButton needs="operator" onClick={() => navigate(linkInTab(name, 'edit'))}>
              Edit
            </RoleButton>
            <RoleButton needs="operator" onClick={() => navigate(linkTo('new-job', name))}>
              Copy
            </RoleButton>
          </>
        )}
        <RoleButton needs="operator" class="danger last" onClick={() => setIsDeleting(true)}>
          Delete …
        </RoleButton>
      </div>
      <ErrorMessage error={command.error} />
      {isDeleting && (
        <ConfirmDialog
          title={`Delete “${name}”?`}
          action="Delete the job"
          command={({ jobs }) => jobs.submit.delete({ job: name, condition: revision })}
          successNotice={`Deleted ${name}.`}
          onClose={(outcome) => {
            setIsDeleting(false)
            if (outcome === 'done') navigate(linkInTab(), { replace: true })
          }}
        >
          <p>
            Any run in progress is stopped, and the job's history and the output of its runs are deleted too.
          </p>
          <p>To stop only its schedule, pause the job instead.</p>
        </ConfirmDialog>
      )}
    </>
  )
}

function Facts({ job }: { readonly job: JobDetails }): JSX.Element {
  const { name, spec, by, changedMs, nodes, runs } = job
  const rules = describeRules(spec)

  // If this job runs after a specific other job, check that the other job exists.
  const { after = '*' } = spec
  const canCheckTrigger = after !== '*' && mayUse('jobs', after)
  const trigger = useQuery(({ jobs }) => jobs.query.get, canCheckTrigger ? { job: after } : null, job)

  return (
    <>
      {spec.description !== undefined && <p class="description">{spec.description}</p>}
      <dl class="facts">
        <dt>When</dt>
        <dd>
          {describeSchedule(spec)}
          {trigger.error?.code === 'not-found' && (
            <p class="problem">It runs only by hand now, because there is no job “{after}”.</p>
          )}
        </dd>
        <dt>Next</dt>
        <dd>{renderNextTimes(job)}</dd>
        <dt>What</dt>
        <dd>
          <WorkText spec={spec} />
        </dd>
        <dt>Where</dt>
        <dd>
          {describePlacement(spec)}
          {spec.lock !== undefined && (
            <>
              , with the lock <a href={linkToSubject('locks', spec.lock)}>{spec.lock}</a>
            </>
          )}
          {nodes.length === 0 && (
            <p class="problem">
              No node can run it now: none has all that the job needs, such as its tag or user. See{' '}
              <code>/etc/quorate/job-users</code> and <code>quorate serve --job-tags</code>.
            </p>
          )}
        </dd>
        {rules.length > 0 && (
          <>
            <dt>Rules</dt>
            <dd>{rules.join(' ')}</dd>
          </>
        )}
        <dt>Changed</dt>
        <dd>
          <RelativeTime ms={changedMs} />
          {by !== 'anybody' && ` by ${by}`}
        </dd>
      </dl>
      <RunHistory name={name} runs={runs} />
    </>
  )
}

function renderNextTimes({ next, isPaused, spec }: JobDetails): JSX.Element | string {
  if (next[0] === undefined) return isPaused ? 'Paused' : 'No time is planned'

  return (
    <>
      <RelativeTime ms={next[0]} />: <DueTimes times={next} spec={spec} />
    </>
  )
}

function WorkText({ spec: { command, request, handler, input } }: Pick<JobDetails, 'spec'>): JSX.Element {
  if (command !== undefined) return <pre>{command}</pre>
  if (request !== undefined) {
    return (
      <>
        <b>{request.method ?? 'POST'}</b> {request.url ?? `the URL in ${request.urlFile}`}
        {request.body !== undefined && <pre>{request.body}</pre>}
      </>
    )
  }

  return (
    <>
      The function <b>{handler}</b> of a connected application
      {input !== undefined && <pre>{formatFull(input)}</pre>}
    </>
  )
}

interface RunHistoryProps {
  readonly name: string
  readonly runs: readonly RunInfo[]
}

function RunHistory({ name, runs }: RunHistoryProps): JSX.Element {
  return (
    <>
      <h3>History</h3>
      {runs.length === 0 && <p class="hint">It has not run yet.</p>}
      <ol class="history">
        {runs.map((run) => (
          <li key={run.id}>
            <a href={linkInTab(name, run.id)}>
              <RunRow run={run} />
            </a>
          </li>
        ))}
      </ol>
    </>
  )
}

const barsMax = 40

interface DurationBarsProps {
  readonly runs: readonly RunInfo[]
  readonly selected: string
}

/** A bar chart of how long the recent runs took, oldest first. Each bar links to its run. */
function DurationBars({ runs, selected }: DurationBarsProps): JSX.Element | null {
  const recentRuns = runs.slice(0, barsMax).reverse()
  const bars = recentRuns.map((run) => ({ run, durationMs: attemptDurationMs(run, now.value) ?? 0 }))
  if (bars.length < 2) return null

  const longestMs = Math.max(1, ...bars.map(({ durationMs }) => durationMs))
  const statuses = [...new Set(recentRuns.map(({ status }) => status))]

  return (
    <>
      <nav class="bars" aria-label="Last runs">
        {bars.map(({ run, durationMs }) => (
          <a
            key={run.id}
            class={run.status}
            href={linkInTab(run.job, run.id)}
            aria-current={`${run.id}` === selected ? 'true' : undefined}
            title={`${formatDayAndTime(run.dueMs, now.value)}: ${run.status}, ${formatRoughDuration(durationMs)}`}
            style={{ '--length': durationMs / longestMs }}
          >
            Run {run.id}
          </a>
        ))}
      </nav>
      <p class="hint">
        <span>Time that each run took:</span>
        {statuses.map((status) => (
          <span key={status}>
            <i class={`mark ${status}`} /> {statusLabels[status]}
          </span>
        ))}
      </p>
    </>
  )
}
