// The table of the nodes: the state and load of each.

import type { NodeReport, Status } from '@quorate/client'
import type { JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { isRestricted, status, useCommand } from '../../group/group.ts'
import { route } from '../../shared/address.ts'
import { Confirm, Problem, RoleButton, Since } from '../../shared/components.tsx'
import { bytes, latency, number } from '../../shared/format.ts'

const columns = [
  ['Node', 'Node id and host name'],
  ['State', 'What the node can do at present'],
  ['Applied', 'Index of the last entry of the log that the node has applied'],
  ['Stored', 'Index of the last entry that is on the disk of the node'],
  ['Commits/s', 'Commands applied in the last second'],
  ['p50', 'Half of the commands submitted at the node took at most this long'],
  ['p99', '99 of 100 commands submitted at the node took at most this long'],
  ['Open', 'Commands submitted at the node that have no response yet'],
  ['Memory', 'Memory of the process'],
  ['Up', 'Time since the start of the node'],
  ['Version', 'Version of the build, and of the replicated machine'],
] as const

export function NodeList({ status: { first, nodes, leader } }: { readonly status: Status }): JSX.Element {
  const newest = Math.max(...nodes.map(({ applied }) => applied))
  // A link names one node, or all of them.
  const [, linked] = route.value
  const table = useRef<HTMLTableElement>(null)
  useEffect(() => {
    const target = table.current?.querySelector('[aria-current]') ?? table.current
    if (linked !== undefined) target?.scrollIntoView({ block: 'nearest' })
  }, [linked])
  return (
    <table ref={table}>
      <thead>
        <tr>
          {columns.map(([name, meaning]) => (
            <th key={name} scope="col" title={meaning}>
              {name}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {nodes.map((node) => (
          <Row key={node.node} node={node} first={first} newest={newest} isLeader={leader === node.node} />
        ))}
      </tbody>
    </table>
  )
}

const states: Readonly<Record<NodeReport['state'], string>> = {
  ready: 'ready',
  'catching-up': 'catching up',
  'no-quorum': 'no quorum',
  silent: 'silent',
}

function Row({
  node,
  first,
  newest,
  isLeader,
}: {
  readonly node: NodeReport
  readonly first: number
  readonly newest: number
  readonly isLeader: boolean
}): JSX.Element {
  const { name, state, applied, stored, latencyMs, heardMs, role, version, machineVersion } = node
  // A node without a majority cannot tell a dead node from one that works without it.
  const isUnknown = state === 'silent' && status.value?.quorum === false
  const cells: readonly (JSX.Element | string)[] = [
    <span class={`state ${state}`}>
      {isUnknown ? 'unknown' : states[state]}
      {state === 'silent' && !isUnknown && heardMs !== null && ` for ${Math.round(heardMs / 1000)} s`}
    </span>,
    <Progress index={applied} first={first} newest={newest} />,
    stored === null ? 'not stored' : <Progress index={stored} first={first} newest={newest} />,
    number(node.commitsPerSecond),
    latencyMs === null ? '–' : latency(latencyMs.p50),
    latencyMs === null ? '–' : latency(latencyMs.p99),
    number(node.openCommands),
    bytes(node.memoryBytes),
    <Since ms={node.startedMs} />,
    version === null ? `${machineVersion}` : `${version} / ${machineVersion}`,
  ]
  return (
    <tr class={state} aria-current={route.value[1] === `${node.node}` ? 'true' : undefined}>
      <th scope="row">
        <b>{node.node}</b>{' '}
        <span class="name" title={name ?? undefined}>
          {name}
        </span>
        {isLeader && <span class="tag">leader</span>}
        {node.drain !== null && (
          <span class="tag" title="The node takes no new work">
            {node.drain.effects.length > 0
              ? `draining: ${node.drain.effects.length} left`
              : isRestricted.value
                ? 'draining'
                : 'drained'}
          </span>
        )}
        {role !== 'voter' && (
          <span class="tag" title="This node has no vote">
            {role}
          </span>
        )}
        {!isRestricted.value && <DrainButton node={node} />}
      </th>
      {/* The last report of a silent node is no longer true. */}
      {cells.map((cell, place) => (
        <td key={columns[place + 1]?.[0]} data-label={columns[place + 1]?.[0]}>
          {state === 'silent' && place > 0 ? '–' : cell}
        </td>
      ))}
    </tr>
  )
}

function DrainButton({ node: { node, drain } }: { readonly node: NodeReport }): JSX.Element {
  const { run, error, isRunning } = useCommand()
  const [isAsking, setIsAsking] = useState(false)
  const isDrained = drain?.until === 'resume'
  const action = isDrained ? 'Resume' : 'Drain'
  const resume = (): unknown => run(({ admin }) => admin.submit.resume({ node }), `Resumed node ${node}.`)
  return (
    <div class="drain">
      <RoleButton
        needs="operator"
        aria-label={`${action} node ${node}`}
        disabled={isRunning}
        onClick={isDrained ? resume : () => setIsAsking(true)}
      >
        {isDrained ? action : `${action} …`}
      </RoleButton>
      <Problem error={error} />
      {isAsking && (
        <Confirm
          title={`Drain node ${node}?`}
          action="Drain the node"
          command={({ admin }) => admin.submit.drain({ node })}
          done={`Node ${node} takes no new work.`}
          onClose={() => setIsAsking(false)}
        >
          <p>The node finishes its current work, such as running jobs, and takes no new work.</p>
          <p>It still votes and serves requests. The drain survives restarts, until you resume the node.</p>
        </Confirm>
      )}
    </div>
  )
}

/** An index, and a bar that shows where it lies between the oldest and the newest entry of the log. */
function Progress({
  index,
  first,
  newest,
}: {
  readonly index: number
  readonly first: number
  readonly newest: number
}): JSX.Element {
  return (
    <span class="progress">
      {number(index)}
      <meter min={first} max={Math.max(newest, first + 1)} value={index} aria-hidden="true" />
    </span>
  )
}
