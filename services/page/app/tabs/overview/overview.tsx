// The Overview tab: the group's problems, its nodes and connections, a tile per service, and load charts.

import type { Status } from '@quorate/client'
import type { JSX } from 'preact'
import { playgroundUrls, status } from '../../group/group.ts'
import { formatNumber } from '../../shared/format.ts'
import { Problems } from '../../shared/problems.tsx'
import { Charts } from './charts.tsx'
import { NodeGraph } from './node-graph.tsx'
import { NodeList } from './node-list.tsx'
import { ServiceTiles } from './service-tiles.tsx'

export function Overview(): JSX.Element | null {
  const report = status.value
  if (report === null) return null

  return (
    <div class="overview">
      <Problems status={report} />
      <section class="panel" aria-label="Connections between the nodes">
        <NodeGraph status={report} />
      </section>
      <section class="panel nodes" aria-label="Nodes">
        <NodeList status={report} />
        <GroupFacts report={report} />
        {playgroundUrls.length > 0 && (
          <p class="hint">While the tab Playground is open in slow motion, each write takes half a second.</p>
        )}
      </section>
      <ServiceTiles />
      <Charts />
    </div>
  )
}

function GroupFacts({ report }: { readonly report: Status }): JSX.Element {
  const { first, leader, quorum } = report

  return (
    <dl class="summary">
      <div>
        <dt>Quorum</dt>
        <dd>{quorum ? 'yes' : 'no'}</dd>
      </div>
      {/* Only some services need a leader. Commits never do. */}
      {leader !== null && (
        <div>
          <dt>Leader</dt>
          <dd>{`node ${leader}`}</dd>
        </div>
      )}
      <div>
        <dt>Voters</dt>
        <dd>{describeVoters(report)}</dd>
      </div>
      <div>
        <dt>Ring</dt>
        <dd>{describeRing(report)}</dd>
      </div>
      <div>
        <dt>Log starts at entry</dt>
        <dd>{formatNumber(first)}</dd>
      </div>
    </dl>
  )
}

function describeVoters({ voters }: Status): string {
  const current = `${voters.nodeids.join(', ')} (${voters.policy})`
  if (voters.next === null) return current
  return `${current}, changing to ${voters.next.join(', ')}`
}

/** The ring is Corosync's current membership, as the reporting node sees it. */
function describeRing({ ring, node }: Status): string {
  if (!ring) return `none: Corosync is down on node ${node}`
  return `${ring.nodeids.join(', ')} (${ring.id})`
}
