// The Jobs tab and its list of scheduled jobs. The tab's addresses have the form `#/VIEW[/JOB[/RUN]]`, where
// the view selects the list, and the job and the run select the details beside it.

import type { JobInfo } from '@quorate/client'
import type { FunctionComponent, JSX } from 'preact'
import { useQuery, useWatchRefreshKey } from '../../group/hooks.ts'
import { linkTo, navigate, route } from '../../shared/address.ts'
import { EmptyState, ErrorMessage, SplitView } from '../../shared/components.tsx'
import { useRetainedState } from '../../shared/drafts.tsx'
import { formatNumber } from '../../shared/format.ts'
import { PagedRows } from '../../shared/paged-rows.tsx'
import { RelativeTime } from '../../shared/times.tsx'
import { NewJob } from './job-form.tsx'
import { findView, JobToolbar } from './job-tools.tsx'
import { JobView, StateTags } from './job-view.tsx'
import { describeSchedule } from './job-words.ts'
import { RunList, StatusMark } from './runs.tsx'
import { Timeline } from './timeline.tsx'

interface ViewProps {
  /** Changes whenever a job or a run does. */
  readonly refreshKey: number
}

const views = { jobs: JobList, timeline: Timeline, runs: RunList } as const

const refreshThrottleMs = 1_000

export function Jobs(): JSX.Element {
  const view = findView(route.value)
  const List: FunctionComponent<ViewProps> = views[view]
  const refreshKey = useWatchRefreshKey(({ jobs }) => jobs.live.changes, undefined, refreshThrottleMs)

  return (
    <SplitView
      back={`#/${view}`}
      list={<List refreshKey={refreshKey} />}
      details={renderDetails(refreshKey)}
    />
  )
}

function renderDetails(refreshKey: number): JSX.Element | null {
  const [view, job = '', run = ''] = route.value
  if (view === 'new-job') return <NewJob key={job} template={job} />
  if (job === '') return null
  return <JobView key={job} name={job} run={run} refreshKey={refreshKey} />
}

/** The states by which the list can be filtered. */
const states = ['running', 'failed', 'overdue', 'paused'] as const

/** The empty filter matches all jobs. */
type Filter = (typeof states)[number] | ''

const marksLegend = `The newest run is on the right.
Green: succeeded. Red and taller: failed.
Blue: running or waiting. Grey: skipped, missed or stopped.`

function JobList({ refreshKey }: ViewProps): JSX.Element {
  const [text, setText] = useRetainedState('job search', '')
  const [state, setState] = useRetainedState<Filter>('job state', '')

  return (
    <>
      <JobToolbar
        searchLabel="Jobs whose name, description or command contains"
        text={text}
        onSearch={setText}
      />
      <Totals refreshKey={refreshKey} filter={state} onChoose={setState} />
      <PagedRows
        label="Jobs"
        list="jobs"
        query={({ jobs }) => jobs.query.list}
        input={{ text, state: state || undefined }}
        refreshKey={refreshKey}
        columns={['Job', 'When', 'Next', <span title={marksLegend}>Last runs</span>]}
        empty={
          text === '' && state === '' ? (
            <EmptyState
              title="There are no jobs yet"
              command="quorate job add hello --every 1m -- echo Hello"
            >
              <a href="#/new-job">Create the first job</a> here, or in a shell:
            </EmptyState>
          ) : (
            'No job matches.'
          )
        }
        keyOf={({ name }: JobInfo) => name}
        selected={route.value[1] ?? ''}
        onSelect={({ name }, { byKeyboard }) => navigate(linkTo('jobs', name), { replace: byKeyboard })}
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
      <span class="value">{describeSchedule(spec)}</span>
      <span>{nextMs === null ? '–' : <RelativeTime ms={nextMs} />}</span>
      <span class="marks">
        {recent.map(({ id, status }) => (
          <StatusMark key={id} status={status} />
        ))}
      </span>
    </span>
  )
}

interface TotalsProps extends ViewProps {
  readonly filter: Filter
  onChoose(filter: Filter): void
}

/** Shows the number of jobs in each state, as buttons that filter the list. */
function Totals({ refreshKey, filter, onChoose }: TotalsProps): JSX.Element {
  const { data, error } = useQuery(({ jobs }) => jobs.query.totals, undefined, refreshKey)
  if (data === undefined || (data.jobs === 0 && filter === '')) return <ErrorMessage error={error} />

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
            <b>{formatNumber(count)}</b> {state || 'in all'}
          </button>
        )
      })}
    </div>
  )
}
