// A drawing of the nodes and the connections between them.

import type { NodeReport, Status } from '@quorate/client'
import type { JSX } from 'preact'

const radius = 80
/** Distance from the centres of the outermost nodes to the edge of the drawing. */
const margin = 28

interface Placed extends NodeReport {
  readonly x: number
  readonly y: number
}

export function NodeGraph({ status: { nodes, leader, quorum } }: { readonly status: Status }): JSX.Element {
  const placed = nodes.map((node, place): Placed => {
    const angle = (2 * Math.PI * place) / nodes.length - Math.PI / 2
    return { ...node, x: 1.3 * radius * Math.cos(angle), y: radius * Math.sin(angle) }
  })
  const links = placed.flatMap((a, place) =>
    placed.slice(place + 1).map((b) => ({ a, b, link: linkOf(a, b) })),
  )
  const xs = placed.map(({ x }) => x)
  const ys = placed.map(({ y }) => y)
  const left = Math.min(...xs) - margin
  const top = Math.min(...ys) - margin
  const box = [left, top, Math.max(...xs) + margin - left, Math.max(...ys) + margin - top]
  return (
    <svg class="drawing" viewBox={box.join(' ')} role="img" aria-label={describe(links)}>
      {links.map(({ a, b, link }) => (
        <line key={`${a.node}-${b.node}`} class={`link ${link}`} x1={a.x} y1={a.y} x2={b.x} y2={b.y}>
          <title>{`Nodes ${a.node} and ${b.node} ${meanings[link]}`}</title>
        </line>
      ))}
      {nodes.length > 2 && (
        <text class={quorum ? 'quorum' : 'quorum missing'} y="5">
          {quorum ? 'quorum' : 'no quorum'}
        </text>
      )}
      {placed.map(({ node, name, state, role, x, y }) => (
        <g key={node} class={`node ${state} ${role}`} transform={`translate(${x} ${y})`}>
          <title>{`Node ${node} (${name ?? 'no name'}): ${state}`}</title>
          {node === leader && <circle class="leader" r="22" />}
          <circle r="17" />
          <text y="5">{node}</text>
        </g>
      ))}
    </svg>
  )
}

type Link = 'both' | 'one-way' | 'none'

const meanings: Readonly<Record<Link, string>> = {
  both: 'reach each other',
  'one-way': 'are connected in only one direction',
  none: 'do not reach each other',
}

/** The last report of a silent node is outdated, so its connections do not count. */
function linkOf(a: NodeReport, b: NodeReport): Link {
  const reaches = (from: NodeReport, to: NodeReport): boolean =>
    from.state !== 'silent' && from.reaches.includes(to.node)
  const directions = Number(reaches(a, b)) + Number(reaches(b, a))
  return directions === 2 ? 'both' : directions === 1 ? 'one-way' : 'none'
}

const describe = (
  links: readonly { readonly a: Placed; readonly b: Placed; readonly link: Link }[],
): string => links.map(({ a, b, link }) => `Nodes ${a.node} and ${b.node} ${meanings[link]}.`).join(' ')
