// The client for the *editor*, a small process that runs as root and changes the node list in corosync.conf
// on the service's behalf. Each connection carries one request. node-list.pl describes the protocol.

import { connect } from 'node:net'
import { text } from 'node:stream/consumers'

/** The editor changes corosync.conf only if one of its lines starts with this marker. */
export const managedMark = '# Managed by "quorate cluster"'

/** An entry of Corosync's node list. */
export interface NodeEntry {
  /** From 1 to 65,535. */
  readonly nodeid: number

  readonly name: string

  /** The IP address of each link, in lower case. */
  readonly addresses: readonly string[]
}

/** Changes to the node list. Applying them is idempotent. */
export interface NodeListChanges {
  readonly added: readonly NodeEntry[]

  /** Ids of the nodes to remove. */
  readonly removed: readonly number[]
}

/**
 * Asks the editor to change the node list in corosync.conf. The change takes effect when Corosync next
 * reloads the file.
 *
 * @param socket path of the editor's socket
 * @throws {Error} if the editor is unreachable or rejects the request, in which case the file is unchanged
 */
export function editNodeList(socket: string, { added, removed }: NodeListChanges): Promise<void> {
  const removals = removed.map((nodeid) => `remove ${nodeid}`)
  const additions = added.map(({ nodeid, name, addresses }) => `add ${nodeid} ${name} ${addresses.join(' ')}`)
  return sendRequest(socket, [...removals, ...additions])
}

/**
 * Takes this host out of its cluster. The editor responds only after it has stopped the service.
 *
 * @param signal cancels the wait for the response, but not the editor's work
 * @throws {Error} if the editor is unreachable or rejects the request
 */
export function leaveCluster(socket: string, signal?: AbortSignal): Promise<void> {
  return sendRequest(socket, ['leave'], signal)
}

async function sendRequest(path: string, lines: readonly string[], signal?: AbortSignal): Promise<void> {
  // The editor reads until the end of its input, so we close our half of the connection before it responds.
  const socket = connect({ path, allowHalfOpen: true, ...(signal && { signal }) })
  socket.end(lines.map((line) => `${line}\n`).join(''))

  const response = (await text(socket)).trim()
  if (response === '') throw new Error('The editor of the node list has exited without a response')
  if (response !== 'ok') throw new Error(response)
}
