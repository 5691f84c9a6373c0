// The playground's form that sets a key in one node's CMAP, Corosync's configuration map, and shows the value
// that each node uses.

import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { PlaygroundNode, PlaygroundState } from '../../../src/playground.ts'
import { useRequest } from './requests.tsx'

const uint32Max = 2 ** 32 - 1

export function CmapForm({ nodes: members }: Pick<PlaygroundState, 'nodes'>): JSX.Element | null {
  const { isRunning, failure, send } = useRequest()
  const [chosenKey, setChosenKey] = useState('quorate.locks.ttlMsMax')
  const [chosenNode, setChosenNode] = useState(1)

  const keys = [...new Set(members.flatMap(({ report }) => Object.keys(report?.settings ?? {})))]
  const key = keys.includes(chosenKey) ? chosenKey : keys[0]
  if (key === undefined) return null

  const lacksMajority = members.some(({ node, report }) => node === chosenNode && report?.isBlocked)

  return (
    <form
      class="panel cmap"
      aria-label="CMAP"
      onSubmit={(event) => {
        event.preventDefault()
        const fields = new FormData(event.currentTarget)
        void send(`nodes/${chosenNode}/cmap`, { key, value: Number(fields.get('value')) })
      }}
    >
      <h2>Change a key in the CMAP of</h2>
      <select
        aria-label="Node"
        value={chosenNode}
        onChange={({ currentTarget }) => setChosenNode(Number(currentTarget.value))}
      >
        {members.map(({ node }) => (
          <option key={node} value={node}>
            node {node}
          </option>
        ))}
      </select>
      <select
        aria-label="Key"
        value={key}
        onChange={({ currentTarget }) => setChosenKey(currentTarget.value)}
      >
        {keys.map((option) => (
          <option key={option}>{option}</option>
        ))}
      </select>
      <input
        name="value"
        type="number"
        aria-label="Value"
        placeholder="new value"
        min={0}
        max={uint32Max}
        required
      />
      <button type="submit" disabled={isRunning}>
        Set
      </button>
      <p class="values">
        {members.map(({ node, report }) => (
          <span key={node}>
            node {node} uses <code key={report?.settings[key]}>{report?.settings[key] ?? '–'}</code>
          </span>
        ))}
      </p>
      {lacksMajority && (
        <p class="pending" role="status">
          Node {chosenNode} has no majority, so a change in its CMAP cannot pass through the log. The node
          keeps trying for a while, and then restores the group's value.
        </p>
      )}
      {members.map((member) => (
        <Rejection key={member.node} member={member} name={key} />
      ))}
      {failure}
    </form>
  )
}

/** Explains why the node's own value of the key is not in effect. */
function Rejection({
  member: { node, report },
  name,
}: {
  readonly member: PlaygroundNode
  readonly name: string
}): JSX.Element | null {
  const rejection = report?.rejections[name]
  if (rejection === undefined) return null

  return (
    <p class="failure" role="alert">
      Node {node} ignores the value in its CMAP: {rejection}
    </p>
  )
}
