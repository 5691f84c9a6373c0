// Draws the group as a graph. The nodes lie on an ellipse, and the link between each pair shows whether the
// two can reach each other.

import type { NodeReport, Status } from '@quorate/client'
import type { JSX } from 'preact'
import { describeAvailability } from './availability.ts'

const radiusY = 80
const radiusX = 1.3 * radiusY

/** Distance from the centres of the outermost nodes to the edge of the drawing. */
const margin = 28

interface PlacedNode extends NodeReport {
  readonly x: number
  readonly y: number
}

type Connectivity = 'both' | 'one-way' | 'none'

interface Link {
  readonly a: PlacedNode
  readonly b: PlacedNode
  readonly connectivity: Connectivity
}

const connectivityPhrases: Readonly<Record<Connectivity, string>> = {
  both: 'reach each other',
  'one-way': 'are connected in only one direction',
  none: 'do not reach each other',
}

export function NodeGraph({ status: { nodes, leader, quorum } }: { readonly status: Status }): JSX.Element {
  const placedNodes = placeNodes(nodes)
  const links = listLinks(placedNodes)
  const description = links.map((link) => `${describeLink(link)}.`).join(' ')

  return (
    <svg class="drawing" viewBox={computeViewBox(placedNodes)} role="img" aria-label={description}>
      {links.map(renderLink)}
      {nodes.length > 2 && (
        <text class={quorum ? 'quorum' : 'quorum missing'} y="5">
          {quorum ? 'quorum' : 'no quorum'}
        </text>
      )}
      {placedNodes.map(({ node, name, state, availability, role, x, y }) => (
        <g key={node} class={`node ${state} ${availability} ${role}`} transform={`translate(${x} ${y})`}>
          <title>{`Node ${node} (${name ?? 'no name'}): ${describeAvailability({ state, availability })}`}</title>
          {node === leader && <circle class="leader" r="22" />}
          <circle r="17" />
          <text y="5">{node}</text>
        </g>
      ))}
    </svg>
  )
}

function renderLink(link: Link): JSX.Element {
  const { a, b, connectivity } = link

  return (
    <line key={`${a.node}-${b.node}`} class={`link ${connectivity}`} x1={a.x} y1={a.y} x2={b.x} y2={b.y}>
      <title>{describeLink(link)}</title>
    </line>
  )
}

/** Spreads the nodes around the ellipse, clockwise from the top. */
function placeNodes(nodes: readonly NodeReport[]): PlacedNode[] {
  return nodes.map((node, index) => {
    const angle = (2 * Math.PI * index) / nodes.length - Math.PI / 2
    return { ...node, x: radiusX * Math.cos(angle), y: radiusY * Math.sin(angle) }
  })
}

function computeViewBox(nodes: readonly PlacedNode[]): string {
  const xs = nodes.map(({ x }) => x)
  const ys = nodes.map(({ y }) => y)

  const left = Math.min(...xs) - margin
  const top = Math.min(...ys) - margin
  const width = Math.max(...xs) + margin - left
  const height = Math.max(...ys) + margin - top
  return `${left} ${top} ${width} ${height}`
}

/** Returns one link for each pair of nodes. */
function listLinks(nodes: readonly PlacedNode[]): Link[] {
  return nodes.flatMap((a, index) => {
    const laterNodes = nodes.slice(index + 1)
    return laterNodes.map((b) => ({ a, b, connectivity: findConnectivity(a, b) }))
  })
}

function findConnectivity(a: NodeReport, b: NodeReport): Connectivity {
  if (reaches(a, b) && reaches(b, a)) return 'both'
  if (reaches(a, b) || reaches(b, a)) return 'one-way'
  return 'none'
}

/** A silent node's last report is out of date, so the connections in it do not count. */
function reaches(from: NodeReport, to: NodeReport): boolean {
  return from.state !== 'silent' && from.reaches.includes(to.node)
}

function describeLink({ a, b, connectivity }: Link): string {
  return `Nodes ${a.node} and ${b.node} ${connectivityPhrases[connectivity]}`
}
