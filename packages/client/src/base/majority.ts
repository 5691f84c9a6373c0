// A node that is cut off sees all others as missing. Only the majority knows how the group really is.

import type { Status } from '../types.ts'
import type { NodeResponse } from './node.ts'
import type { Nodes } from './nodes.ts'
import { NoResponse } from './transport.ts'

/** Asks all other nodes for `GET /status`. Returns the response of one that is part of a majority, or `null`. */
export async function askMajority(nodes: Nodes): Promise<NodeResponse | null> {
  const others = nodes.all.filter((node) => node !== nodes.current)
  const responses = await Promise.all(
    others.map((node) => nodes.attempt(node, { method: 'GET', path: '/status' })),
  )
  const hasQuorum = (response: NodeResponse | NoResponse): response is NodeResponse =>
    !(response instanceof NoResponse) && (response.body as Partial<Status> | null)?.quorum === true
  return responses.find(hasQuorum) ?? null
}
