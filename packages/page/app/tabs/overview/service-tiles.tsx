// A tile for each service on the overview, with its main numbers. It leads to the tab of the service.

import type { JobTotals, MachineShape } from '@quorate/client'
import type { JSX } from 'preact'
import { isRestricted, prefixesOf, status, usePulse, useQuery } from '../../group/group.ts'
import { stale } from '../../group/requests.ts'
import { Problem } from '../../shared/components.tsx'
import { number } from '../../shared/format.ts'

interface Stat {
  readonly label: string
  readonly count: number
  /** Whether a count above 0 needs attention. */
  readonly isBad?: boolean
}

/** For the services with a dedicated tab: the tab, and the tables whose sizes the tile shows. */
const builtIn = new Map([
  [
    'locks',
    { title: 'Locks', tab: 'locks', tables: { holders: 'held', queues: 'waiting', sessions: 'sessions' } },
  ],
  ['store', { title: 'Keys', tab: 'keys', tables: { keys: 'keys', leases: 'leases' } }],
  ['jobs', { title: 'Jobs', tab: 'jobs', tables: {} }],
])

// Like the rest of the overview, the tiles show what the node in use knows, even without a majority.
const staleShapes = stale(({ admin }) => admin.query.machine)
const staleTotals = stale(({ jobs }) => jobs.query.totals)

export function ServiceTiles(): JSX.Element | null {
  const news = usePulse()
  const services = status.value?.services ?? []
  const hasJobs = services.includes('jobs') && prefixesOf('jobs').length > 0
  // An identity with prefixes gets no sizes of tables, because these count the names of others, too.
  const shapes = useQuery(staleShapes, isRestricted.value ? null : undefined, news)
  const totals = useQuery(staleTotals, hasJobs ? undefined : null, news)
  const shown = services.filter((service) => (service === 'jobs' ? hasJobs : !isRestricted.value))
  if (shown.length === 0) return null
  return (
    <nav class="tiles" aria-label="Services">
      {shown.map((service) => {
        const { title = service, tab = 'state' } = builtIn.get(service) ?? {}
        const { data, error } = service === 'jobs' ? totals : shapes
        const shape = shapes.data?.services.find((each) => each.service === service)
        const stats = service === 'jobs' ? countJobs(totals.data) : countRows(shape)
        return (
          <section key={service} class="panel tile" aria-label={`The service ${service}`}>
            <h2>
              <a href={`#/${tab}`}>{title}</a>
              {tab === 'state' && shape && <span class="tag">version {shape.version}</span>}
            </h2>
            {data === undefined && <Problem error={error} />}
            <dl>
              {stats.map(({ label, count, isBad }) => (
                <div key={label} class={isBad && count > 0 ? 'bad' : ''}>
                  <dt>{label}</dt>
                  <dd>{number(count)}</dd>
                </div>
              ))}
            </dl>
          </section>
        )
      })}
    </nav>
  )
}

function countJobs(totals: JobTotals | undefined): Stat[] {
  if (totals === undefined) return []
  return [
    { label: 'jobs', count: totals.jobs },
    { label: 'running', count: totals.running },
    { label: 'failed', count: totals.failed, isBad: true },
    { label: 'overdue', count: totals.overdue, isBad: true },
  ]
}

const statsMax = 6

function countRows(shape: MachineShape | undefined): Stat[] {
  if (shape === undefined) return []
  const sizes = new Map(shape.fields.flatMap(({ name, rows }) => (rows === null ? [] : [[name, rows]])))
  const tables = builtIn.get(shape.service)?.tables
  const labels = tables === undefined ? [...sizes.keys()].map((name) => [name, name]) : Object.entries(tables)
  return labels.slice(0, statsMax).map(([name = '', label = '']) => ({ label, count: sizes.get(name) ?? 0 }))
}
