// The table on the overview that shows each node's state and load, and lets an operator drain the node.

import type { NodeReport, Status } from '@quorate/client'
import type { JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { isRestricted, status } from '../../group/group.ts'
import { useCommand } from '../../group/hooks.ts'
import { route } from '../../shared/address.ts'
import { ConfirmDialog, ErrorMessage, RoleButton } from '../../shared/components.tsx'
import { formatBytes, formatNumber, formatRoughDuration } from '../../shared/format.ts'
import { ElapsedTime } from '../../shared/times.tsx'
import { describeAvailability } from './availability.ts'

/** The indexes of the oldest and the newest log entry. */
interface LogRange {
  readonly first: number
  readonly newest: number
}

interface Column {
  readonly name: string
  readonly meaning: string
  render(report: NodeReport, log: LogRange): JSX.Element | string
}

const noValue = '–'

const nodeColumn = { name: 'Node', meaning: 'Node id and host name' }
const stateColumn: Column = { name: 'State', meaning: 'What the node can do at present', render: renderState }

const dataColumns: readonly Column[] = [
  stateColumn,
  {
    name: 'Applied',
    meaning: 'Index of the last entry of the log that the node has applied',
    render: ({ applied }, log) => <Progress index={applied} log={log} />,
  },
  {
    name: 'Stored',
    meaning: 'Index of the last entry that is on the disk of the node',
    render: ({ stored }, log) => (stored === null ? 'not stored' : <Progress index={stored} log={log} />),
  },
  {
    name: 'Commits/s',
    meaning: 'Commands applied in the last second',
    render: ({ commitsPerSecond }) => formatNumber(commitsPerSecond),
  },
  {
    name: 'p50',
    meaning: 'Half of the commands submitted at the node took at most this long',
    render: ({ latencyMs }) => (latencyMs === null ? noValue : formatRoughDuration(latencyMs.p50)),
  },
  {
    name: 'p99',
    meaning: '99 of 100 commands submitted at the node took at most this long',
    render: ({ latencyMs }) => (latencyMs === null ? noValue : formatRoughDuration(latencyMs.p99)),
  },
  {
    name: 'Open',
    meaning: 'Commands submitted at the node that have no response yet',
    render: ({ openCommands }) => formatNumber(openCommands),
  },
  {
    name: 'Memory',
    meaning: 'Memory of the process',
    render: ({ memoryBytes }) => formatBytes(memoryBytes),
  },
  {
    name: 'Up',
    meaning: 'Time since the start of the node',
    render: ({ startedMs }) => <ElapsedTime ms={startedMs} />,
  },
  {
    name: 'Version',
    meaning: 'Version of the build, and of the replicated machine',
    render: ({ version, machineVersion }) =>
      version === null ? `${machineVersion}` : `${version} / ${machineVersion}`,
  },
]

export function NodeList({ status: { first, nodes, leader } }: { readonly status: Status }): JSX.Element {
  const log = { first, newest: Math.max(...nodes.map(({ applied }) => applied)) }

  // The address may point to a single node or to the whole table.
  const linkTarget = route.value[1]
  const table = useRef<HTMLTableElement>(null)

  useEffect(() => {
    const element = table.current?.querySelector('[aria-current]') ?? table.current
    if (linkTarget !== undefined) element?.scrollIntoView({ block: 'nearest' })
  }, [linkTarget])

  return (
    <table ref={table}>
      <thead>
        <tr>
          {[nodeColumn, ...dataColumns].map(({ name, meaning }) => (
            <th key={name} scope="col" title={meaning}>
              {name}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {nodes.map((report) => (
          <Row key={report.node} report={report} log={log} isLeader={leader === report.node} />
        ))}
      </tbody>
    </table>
  )
}

function renderState({ state, availability, heardMs }: NodeReport): JSX.Element {
  // A node without a majority cannot tell a dead node from one that carries on without it.
  const isUnknown = state === 'silent' && status.value?.quorum === false
  const showsSilence = state === 'silent' && !isUnknown

  return (
    <span class={`state ${state} ${availability}`}>
      {isUnknown ? 'unknown' : describeAvailability({ state, availability })}
      {showsSilence && heardMs !== null && ` for ${formatRoughDuration(heardMs)}`}
    </span>
  )
}

interface RowProps {
  readonly report: NodeReport
  readonly log: LogRange
  readonly isLeader: boolean
}

function Row({ report, log, isLeader }: RowProps): JSX.Element {
  // A silent node's last report is out of date, so only its state is shown.
  const isOutdated = (column: Column): boolean => report.state === 'silent' && column !== stateColumn
  const isLinked = route.value[1] === `${report.node}`

  return (
    <tr class={report.state} aria-current={isLinked ? 'true' : undefined}>
      <NodeHeading report={report} isLeader={isLeader} />
      {dataColumns.map((column) => (
        <td key={column.name} data-label={column.name}>
          {isOutdated(column) ? noValue : column.render(report, log)}
        </td>
      ))}
    </tr>
  )
}

function NodeHeading({ report, isLeader }: Pick<RowProps, 'report' | 'isLeader'>): JSX.Element {
  const { node, name, role, drain } = report

  return (
    <th scope="row">
      <b>{node}</b>{' '}
      <span class="name" title={name ?? undefined}>
        {name}
      </span>
      {isLeader && <span class="tag">leader</span>}
      {drain !== null && (
        <span class="tag" title="The node takes no new work">
          {describeDrain(drain.effects.length)}
        </span>
      )}
      {role !== 'voter' && (
        <span class="tag" title="This node has no vote">
          {role}
        </span>
      )}
      {!isRestricted.value && <DrainButton report={report} />}
    </th>
  )
}

function describeDrain(remainingEffects: number): string {
  if (remainingEffects > 0) return `draining: ${remainingEffects} left`
  return isRestricted.value ? 'draining' : 'drained'
}

function DrainButton({ report: { node, drain } }: { readonly report: NodeReport }): JSX.Element {
  const { run, error, isRunning } = useCommand()
  const [isConfirming, setIsConfirming] = useState(false)

  const isDrained = drain?.until === 'resume'
  const action = isDrained ? 'Resume' : 'Drain'
  const resume = (): unknown => run(({ admin }) => admin.submit.resume({ node }), `Resumed node ${node}.`)

  return (
    <div class="drain">
      <RoleButton
        needs="operator"
        aria-label={`${action} node ${node}`}
        disabled={isRunning}
        onClick={isDrained ? resume : () => setIsConfirming(true)}
      >
        {isDrained ? action : `${action} …`}
      </RoleButton>
      <ErrorMessage error={error} />
      {isConfirming && (
        <ConfirmDialog
          title={`Drain node ${node}?`}
          action="Drain the node"
          command={({ admin }) => admin.submit.drain({ node })}
          successNotice={`Node ${node} takes no new work.`}
          onClose={() => setIsConfirming(false)}
        >
          <p>The node finishes its current work, such as running jobs, and takes no new work.</p>
          <p>It still votes and serves requests. The drain survives restarts, until you resume the node.</p>
        </ConfirmDialog>
      )}
    </div>
  )
}

/** Shows a log index, with a bar for its position between the oldest and the newest entry. */
function Progress({ index, log }: { readonly index: number; readonly log: LogRange }): JSX.Element {
  const { first, newest } = log

  return (
    <span class="progress">
      {formatNumber(index)}
      <meter min={first} max={Math.max(newest, first + 1)} value={index} aria-hidden="true" />
    </span>
  )
}
