// The service's side of a connection to the editor of the node list. node-list.pl describes the requests.

import { connect } from 'node:net'
import { text } from 'node:stream/consumers'

/** The editor changes only a corosync.conf that has a line which starts with this text. */
export const managedMark = '# Managed by "quorate cluster"'

/** An entry of Corosync's node list. */
export interface NodeEntry {
  /** From 1 to 65,535. */
  readonly nodeid: number
  readonly name: string
  /** The IP address of each link, in lower case. */
  readonly addresses: readonly string[]
}

/** Changes of a node list. Applying them twice does no harm. */
export interface NodeListChanges {
  readonly added: readonly NodeEntry[]
  /** Node ids. */
  readonly removed: readonly number[]
}

/**
 * Lets the editor change the node list in corosync.conf. Corosync reads the file only at its next reload.
 *
 * @param socket path of the editor's socket
 * @throws {Error} the editor cannot be reached, or has rejected. The file then stays as it was
 */
export const editNodeList = (socket: string, { added, removed }: NodeListChanges): Promise<void> =>
  ask(socket, [
    ...removed.map((nodeid) => `remove ${nodeid}`),
    ...added.map(({ nodeid, name, addresses }) => `add ${nodeid} ${name} ${addresses.join(' ')}`),
  ])

/**
 * Takes this host out of its cluster. The editor responds only after the service has ended.
 *
 * @param signal ends the wait for the response, but not the editor's work
 * @throws {Error} as `editNodeList`
 */
export const leaveCluster = (socket: string, signal?: AbortSignal): Promise<void> =>
  ask(socket, ['leave'], signal)

async function ask(path: string, lines: readonly string[], signal?: AbortSignal): Promise<void> {
  const socket = connect({ path, allowHalfOpen: true, ...(signal && { signal }) })
  socket.end(lines.map((line) => `${line}\n`).join(''))
  const result = (await text(socket)).trim()
  if (result !== 'ok') throw new Error(result || 'The editor of the node list has exited without a response')
}
