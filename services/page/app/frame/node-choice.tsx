// Shows which node the page talks to, and lets the user choose one.

import type { NodeReport } from '@quorate/client'
import type { JSX } from 'preact'
import { canChooseNode, chooseNode, nodes, status } from '../group/group.ts'
import { HealthDot } from './health.tsx'

const anyNode = 'any'

export function NodeSelector(): JSX.Element | null {
  const report = status.value
  if (report === null) return null

  const chosenNode = nodes.choice.value?.node

  return (
    <div class="node-choice">
      <HealthDot report={report} />
      <select
        aria-label="Node that serves this page"
        title="Node that serves this page"
        value={chosenNode ?? anyNode}
        onChange={({ currentTarget: { value } }) => chooseNode(value === anyNode ? null : Number(value))}
      >
        <option value={anyNode}>
          {chosenNode === undefined ? `node ${report.node} (automatic)` : 'automatic'}
        </option>
        {report.nodes.map(renderOption)}
      </select>
    </div>
  )
}

function renderOption({ node, name }: NodeReport): JSX.Element {
  return (
    <option key={node} value={node} disabled={!canChooseNode(node)}>
      node {node} {name}
    </option>
  )
}

/** Reminds the user of their choice, which may explain old data and rejected commands. */
export function ChosenNodeBanner(): JSX.Element | null {
  const choice = nodes.choice.value
  if (choice === null) return null

  return (
    <section class="chosen-node" aria-label="Chosen node">
      This page uses only node {choice.node}, for reads and commands, even if it is cut off or down.
      <button type="button" onClick={() => chooseNode(null)}>
        Use any node
      </button>
    </section>
  )
}
