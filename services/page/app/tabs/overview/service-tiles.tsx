// The tiles on the overview. Each shows a service's main numbers and links to its tab. The job service
// reports its own totals, and other numbers are table sizes from the machine's shape, which lists its fields.

import type { JobTotals, MachineShape, ServiceError } from '@quorate/client'
import type { JSX } from 'preact'
import { allowedPrefixes, isRestricted, status } from '../../group/group.ts'
import { usePollRefreshKey, useQuery } from '../../group/hooks.ts'
import { stale } from '../../group/requests.ts'
import { ErrorMessage } from '../../shared/components.tsx'
import { formatNumber } from '../../shared/format.ts'

interface Stat {
  readonly label: string
  readonly count: number

  /** Whether a count above 0 needs attention. */
  readonly isBad?: boolean
}

interface BuiltInService {
  readonly title: string
  readonly tab: string

  /** The tables whose sizes the tile shows, each with its label. */
  readonly tables: Readonly<Record<string, string>>
}

/** The services that have a dedicated tab. */
const builtInServices = new Map<string, BuiltInService>([
  [
    'locks',
    { title: 'Locks', tab: 'locks', tables: { holders: 'held', queues: 'waiting', sessions: 'sessions' } },
  ],
  ['store', { title: 'Keys', tab: 'keys', tables: { keys: 'keys', leases: 'leases' } }],
  ['jobs', { title: 'Jobs', tab: 'jobs', tables: {} }],
])

// Like the rest of the overview, the tiles show what the current node knows, even without a majority.
const staleShapes = stale(({ admin }) => admin.query.machine)
const staleTotals = stale(({ jobs }) => jobs.query.totals)

export function ServiceTiles(): JSX.Element | null {
  const refreshKey = usePollRefreshKey()
  const services = status.value?.services ?? []
  const hasJobs = services.includes('jobs') && allowedPrefixes('jobs').length > 0

  // Users who are restricted to prefixes get no table sizes, because those also count other users' names.
  const shapes = useQuery(staleShapes, isRestricted.value ? null : undefined, refreshKey)
  const totals = useQuery(staleTotals, hasJobs ? undefined : null, refreshKey)

  const visibleServices = services.filter((service) => (service === 'jobs' ? hasJobs : !isRestricted.value))
  if (visibleServices.length === 0) return null

  return (
    <nav class="tiles" aria-label="Services">
      {visibleServices.map((service) => {
        const shape = shapes.data?.services.find((candidate) => candidate.service === service)
        const stats = service === 'jobs' ? countJobs(totals.data) : countRows(shape)
        const response = service === 'jobs' ? totals : shapes
        const error = response.data === undefined ? response.error : undefined

        return <Tile key={service} service={service} shape={shape} stats={stats} error={error} />
      })}
    </nav>
  )
}

interface TileProps {
  readonly service: string
  readonly shape: MachineShape | undefined
  readonly stats: readonly Stat[]

  /** Only set if there are no earlier numbers to show. */
  readonly error: ServiceError | undefined
}

function Tile({ service, shape, stats, error }: TileProps): JSX.Element {
  const { title, tab } = builtInServices.get(service) ?? { title: service, tab: 'state' }

  return (
    <section class="panel tile" aria-label={`The service ${service}`}>
      <h2>
        <a href={`#/${tab}`}>{title}</a>
        {tab === 'state' && shape && <span class="tag">version {shape.version}</span>}
      </h2>
      <ErrorMessage error={error} />
      <dl>
        {stats.map(({ label, count, isBad }) => (
          <div key={label} class={isBad && count > 0 ? 'bad' : ''}>
            <dt>{label}</dt>
            <dd>{formatNumber(count)}</dd>
          </div>
        ))}
      </dl>
    </section>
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

  const sizes = new Map<string, number>()
  for (const { name, rows } of shape.fields) {
    if (rows !== null) sizes.set(name, rows)
  }

  const labels = builtInServices.get(shape.service)?.tables
  const tables = labels === undefined ? [...sizes.keys()] : Object.keys(labels)

  return tables.slice(0, statsMax).map((table) => ({
    label: labels?.[table] ?? table,
    count: sizes.get(table) ?? 0,
  }))
}
