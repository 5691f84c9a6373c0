// The first page: the connections between the nodes, the list of nodes, and charts.

import type { Status } from '@quorate/client'
import type { JSX } from 'preact'
import { playgroundUrls, status } from '../../group/group.ts'
import { number } from '../../shared/format.ts'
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
        <Facts status={report} />
        {playgroundUrls.length > 0 && (
          <p class="hint">While the tab Playground is open in slow motion, each write takes half a second.</p>
        )}
      </section>
      <ServiceTiles />
      <Charts />
    </div>
  )
}

function Facts({
  status: { first, leader, node, quorum, ring, voters },
}: {
  readonly status: Status
}): JSX.Element {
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
        <dd>{`${voters.nodeids.join(', ')} (${voters.policy})${voters.next === null ? '' : `, changing to ${voters.next.join(', ')}`}`}</dd>
      </div>
      <div>
        <dt>Ring</dt>
        <dd>{ring ? `${ring.nodeids.join(', ')} (${ring.id})` : `none: Corosync is down on node ${node}`}</dd>
      </div>
      <div>
        <dt>Log starts at entry</dt>
        <dd>{number(first)}</dd>
      </div>
    </dl>
  )
}
