// The scheduled jobs: a list of them, a timeline, and each job with its history.

import type { JobDetails, JobInfo, RunInfo } from '@quorate/client'
import type { FunctionComponent, JSX } from 'preact'
import { useState } from 'preact/hooks'
import { isRestricted, mayUse, now, useCommand, useNews, useQuery } from '../../group/group.ts'
import { linkBeside, linkTo, linkToSubject, route, show } from '../../shared/address.ts'
import { Confirm, Empty, Moment, Problem, RoleButton, Split } from '../../shared/components.tsx'
import { useKept } from '../../shared/drafts.tsx'
import { dayAndTime, full, number, timeTaken } from '../../shared/format.ts'
import { PagedRows } from '../../shared/paged-rows.tsx'
import { EditJob, NewJob } from './job-form.tsx'
import { JobTools, Times, viewOf } from './job-tools.tsx'
import { rulesOf, whenOf, whereOf, words } from './job-words.ts'
import { durationOf, Mark, RunList, RunRow, RunView, StartButton } from './runs.tsx'
import { Timeline } from './timeline.tsx'

interface ViewProps {
  /** Grows when jobs or runs have changed. */
  readonly news: number
}

const views = { jobs: JobList, timeline: Timeline, runs: RunList } as const

/** The address names the list, and then the job and the run that are shown beside it. */
export function Jobs(): JSX.Element {
  const [name, job = '', run = ''] = route.value
  const view = viewOf(route.value)
  const List: FunctionComponent<ViewProps> = views[view]
  const news = useNews(({ jobs }) => jobs.live.changes, undefined, 1_000)
  return (
    <Split
      back={`#/${view}`}
      list={<List news={news} />}
      details={
        name === 'new-job' ? (
          <NewJob key={job} template={job} />
        ) : job === '' ? null : (
          <JobView key={job} name={job} run={run} news={news} />
        )
      }
    />
  )
}

/** The states by which the list can be filtered. */
const states = ['running', 'failed', 'overdue', 'paused'] as const

type Filter = (typeof states)[number] | ''

const marksMeaning = `The newest run is on the right.
Green: succeeded. Red and taller: failed.
Blue: running or waiting. Grey: skipped, missed or stopped.`

function JobList({ news }: ViewProps): JSX.Element {
  const [text, setText] = useKept('job search', '')
  const [state, setState] = useKept<Filter>('job state', '')
  return (
    <>
      <JobTools search="Jobs whose name, description or command contains" text={text} onSearch={setText} />
      <Totals news={news} filter={state} onChoose={setState} />
      <PagedRows
        label="Jobs"
        list="jobs"
        query={({ jobs }) => jobs.query.list}
        input={{ text, state: state || undefined }}
        news={news}
        columns={['Job', 'When', 'Next', <span title={marksMeaning}>Last runs</span>]}
        empty={
          text === '' && state === '' ? (
            <Empty title="There are no jobs yet" command="quorate job add hello --every 1m -- echo Hello">
              <a href="#/new-job">Create the first job</a> here, or in a shell:
            </Empty>
          ) : (
            'No job matches.'
          )
        }
        keyOf={({ name }: JobInfo) => name}
        selected={route.value[1] ?? ''}
        onSelect={({ name }, byKey) => show(linkTo('jobs', name), byKey)}
      >
        {(job) => <JobRow job={job} />}
      </PagedRows>
    </>
  )
}

function JobRow({ job }: { readonly job: JobInfo }): JSX.Element {
  const { name, spec, nextMs, recent } = job
  return (
    <span class="jobs-row">
      <span class="tagged">
        <span class="name" title={spec.description ?? name}>
          {name}
        </span>
        <StateTags job={job} />
      </span>
      <span class="value">{whenOf(spec)}</span>
      <span>{nextMs === null ? '–' : <Moment ms={nextMs} />}</span>
      <span class="marks">
        {recent.map(({ id, status }) => (
          <Mark key={id} status={status} />
        ))}
      </span>
    </span>
  )
}

/** A job can be in several states. `ok` means that it has succeeded, and is in none of the others. */
function StateTags({ job }: { readonly job: JobInfo }): JSX.Element {
  const { isBroken, isOverdue, isPaused, running, last, lastSuccessMs, nodes } = job
  const tags = [
    isBroken && ['failed', 'failed'],
    isOverdue && ['overdue', 'failed'],
    nodes.length === 0 && ['no node', 'warn'],
    running > 0 && [last?.status === 'waiting' ? 'waiting' : 'running', 'running'],
    isPaused && ['paused', ''],
  ].filter((tag) => tag !== false)
  if (tags.length === 0) {
    tags.push(lastSuccessMs === null ? [last === null ? 'new' : words[last.status], ''] : ['ok', 'succeeded'])
  }
  return (
    <>
      {tags.map(([text, kind]) => (
        <span key={text} class={`tag ${kind}`}>
          {text}
        </span>
      ))}
    </>
  )
}

/** The numbers of jobs in each state. Each is a button that filters the list. */
function Totals({
  news,
  filter,
  onChoose,
}: ViewProps & { readonly filter: Filter; onChoose(filter: Filter): void }): JSX.Element {
  const { data, error } = useQuery(({ jobs }) => jobs.query.totals, undefined, news)
  if (data === undefined || (data.jobs === 0 && filter === '')) return <Problem error={error} />
  return (
    <div class="totals">
      {(['', ...states] as const).map((state) => {
        const count = data[state || 'jobs']
        return (
          <button
            key={state}
            type="button"
            class={count > 0 ? state : ''}
            aria-pressed={state === filter}
            onClick={() => onChoose(state === filter ? '' : state)}
          >
            <b>{number(count)}</b> {state || 'in all'}
          </button>
        )
      })}
    </div>
  )
}

function JobView({
  name,
  run,
  news,
}: {
  readonly name: string
  /** Run to show, or `edit`; '' shows the job itself. */
  readonly run: string
  readonly news: number
}): JSX.Element {
  const { data: job, error } = useQuery(({ jobs }) => jobs.query.get, { job: name }, news)
  const isMissing = error?.code === 'not-found'
  if (job === undefined || isMissing) {
    return isMissing ? <p class="empty">There is no job “{name}”.</p> : <Problem error={error} />
  }
  return (
    <>
      <header>
        <h2>
          {run === '' ? name : <a href={linkBeside(name)}>{name}</a>}
          <StateTags job={job} />
        </h2>
      </header>
      <Problem error={error} />
      {run === 'edit' ? (
        <EditJob job={job} />
      ) : (
        <>
          {run === '' && <Actions job={job} />}
          <Bars runs={job.runs} selected={run} />
          {run === '' ? <Facts job={job} /> : <RunView key={run} id={Number(run)} news={news} />}
        </>
      )}
    </>
  )
}

function Actions({
  job: { name, spec, isPaused, runs, running },
}: {
  readonly job: JobDetails
}): JSX.Element {
  const { run, error, isRunning } = useCommand()
  const [isDeleting, setIsDeleting] = useState(false)
  const pause = (): unknown =>
    run(
      ({ jobs }) => jobs.submit.pause({ job: name, paused: !isPaused }),
      `${isPaused ? 'Resumed' : 'Paused'} ${name}.`,
    )
  return (
    <>
      <div class="actions">
        <StartButton job={name} class="primary">
          Run now
        </StartButton>
        <RoleButton needs="operator" disabled={isRunning} onClick={pause}>
          {isPaused ? 'Resume' : 'Pause'}
        </RoleButton>
        {(!isRestricted.value || spec.handler !== undefined) && (
          <>
            <RoleButton needs="operator" onClick={() => show(linkBeside(name, 'edit'))}>
              Edit
            </RoleButton>
            <RoleButton needs="operator" onClick={() => show(linkTo('new-job', name))}>
              Copy
            </RoleButton>
          </>
        )}
        <RoleButton needs="operator" class="danger last" onClick={() => setIsDeleting(true)}>
          Delete …
        </RoleButton>
      </div>
      <Problem error={error} />
      {isDeleting && (
        <Confirm
          title={`Delete “${name}”?`}
          action="Delete the job"
          command={({ jobs }) => jobs.submit.delete({ job: name })}
          done={`Deleted ${name}.`}
          onClose={(isDone) => {
            setIsDeleting(false)
            if (isDone) show(linkBeside(), true)
          }}
        >
          <p>
            {runs.length === 0
              ? 'It has no history.'
              : 'Its history and the output of its runs are deleted too.'}{' '}
            {running > 0 && 'Runs in progress are stopped.'}
          </p>
          <p>To stop only its schedule, pause the job instead.</p>
        </Confirm>
      )}
    </>
  )
}

function Facts({ job }: { readonly job: JobDetails }): JSX.Element {
  const { name, spec, by, changedMs, isPaused, next, nodes, runs } = job
  const rules = rulesOf(spec)
  const { after = '*' } = spec
  const { error } = useQuery(
    ({ jobs }) => jobs.query.get,
    after === '*' || !mayUse('jobs', after) ? null : { job: after },
    job,
  )
  return (
    <>
      {spec.description !== undefined && <p class="description">{spec.description}</p>}
      <dl class="facts">
        <dt>When</dt>
        <dd>
          {whenOf(spec)}
          {error?.code === 'not-found' && (
            <p class="problem">It runs only by hand now, because there is no job “{after}”.</p>
          )}
        </dd>
        <dt>Next</dt>
        <dd>
          {next[0] === undefined ? (
            isPaused ? (
              'Paused'
            ) : (
              'No time is planned'
            )
          ) : (
            <>
              <Moment ms={next[0]} />: <Times times={next} spec={spec} />
            </>
          )}
        </dd>
        <dt>What</dt>
        <dd>
          <WorkText spec={spec} />
        </dd>
        <dt>Where</dt>
        <dd>
          {whereOf(spec)}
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
          <Moment ms={changedMs} />
          {by !== 'anybody' && ` by ${by}`}
        </dd>
      </dl>
      <History name={name} runs={runs} />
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
      {input !== undefined && <pre>{full(input)}</pre>}
    </>
  )
}

function History({ name, runs }: { readonly name: string; readonly runs: readonly RunInfo[] }): JSX.Element {
  return (
    <>
      <h3>History</h3>
      {runs.length === 0 && <p class="hint">It has not run yet.</p>}
      <ol class="history">
        {runs.map((run) => (
          <li key={run.id}>
            <a href={linkBeside(name, run.id)}>
              <RunRow run={run} />
            </a>
          </li>
        ))}
      </ol>
    </>
  )
}

const barsMax = 40

/** Shows how long the last runs took, one bar for each, the oldest first. Each bar links to its run. */
function Bars({
  runs,
  selected,
}: {
  readonly runs: readonly RunInfo[]
  readonly selected: string
}): JSX.Element | null {
  const shown = runs.slice(0, barsMax).reverse()
  const lengths = shown.map((run) => durationOf(run, now.value) ?? 0)
  const longest = Math.max(1, ...lengths)
  return shown.length < 2 ? null : (
    <>
      <nav class="bars" aria-label="Last runs">
        {shown.map((run, place) => (
          <a
            key={run.id}
            class={run.status}
            href={linkBeside(run.job, run.id)}
            aria-current={`${run.id}` === selected ? 'true' : undefined}
            title={`${dayAndTime(run.dueMs, now.value)}: ${run.status}, ${timeTaken(lengths[place] ?? 0)}`}
            style={{ '--length': (lengths[place] ?? 0) / longest }}
          >
            Run {run.id}
          </a>
        ))}
      </nav>
      <p class="hint">
        <span>Time that each run took:</span>
        {[...new Set(shown.map(({ status }) => status))].map((status) => (
          <span key={status}>
            <i class={`mark ${status}`} /> {words[status]}
          </span>
        ))}
      </p>
    </>
  )
}
