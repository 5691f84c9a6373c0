// `quorate status` and `quorate members`: the group as one of its nodes sees it.

import {
  type ClientOptions,
  type DrainAnswer,
  type NodeReport,
  ServiceError,
  type Status,
} from '@quorate/client'
import { Nodes, resultOf } from '@quorate/client/base'
import { type Command, ProgramError, plain, table } from '@quorate/command-line'
import { addConnectionOptions, withClient } from './connection.ts'
import type { Io } from './io.ts'

export function statusCommands(program: Command, io: Io): void {
  const command = (name: string, description: string, textOf: (status: Status) => string): void =>
    addConnectionOptions(
      program
        .command(name)
        .description(description)
        .option('--json', 'print the answer of GET /status')
        .action(({ json }, self) =>
          withClient(GroupClient, self, io, async (client) => {
            const status = await client.status()
            await io.out(json ? JSON.stringify(status) : textOf(status))
            if (!status.standing.ok) throw new ProgramError(1)
          }),
        ),
    )
  command('status', 'show whether the group works, and its load', loadText)
  command('members', 'list the nodes of the group', membersText)
}

/** Asks about the group itself, and not about one of its services. */
export class GroupClient {
  readonly nodes: Nodes

  constructor({ urls, ...options }: ClientOptions) {
    this.nodes = new Nodes(urls, options)
  }

  async status(): Promise<Status> {
    return resultOf(await this.nodes.ask(() => ({ method: 'GET', path: '/status' })))
  }

  /** `PUT` drains a node, `DELETE` resumes it, and `GET` changes nothing. */
  async drain(method: 'GET' | 'PUT' | 'DELETE', nodeid: string): Promise<DrainAnswer> {
    return resultOf(await this.nodes.ask(() => ({ method, path: `/drains/${nodeid}` })))
  }

  async close(): Promise<void> {
    this.nodes.close()
  }
}

/**
 * Returns for how long the group may stand still and then continue by itself; 0 if no node has a quorum. If a host has
 * died, the nodes commit nothing until Corosync has excluded it, but they still report a quorum. That takes less than a
 * lease.
 */
export async function standstillMsMax(connection: ClientOptions): Promise<number> {
  const client = new GroupClient({ ...connection, deadlineMs: 1 })
  try {
    const { quorum, leaseMs } = await client.status()
    return quorum ? leaseMs : 0
  } catch (error) {
    if (error instanceof ServiceError) return 0
    throw error
  } finally {
    await client.close()
  }
}

function loadText(status: Status): string {
  const head = ['NODE', 'STATE', 'APPLIED', 'COMMITS/S', 'P99', 'MEMORY', 'STARTED']
  const rows = status.nodes.map((node) => [`${node.node}`, stateText(node), ...valuesOf(node)])
  return `${standingText(status)}\n\n${table([head, ...rows])}`
}

function valuesOf(node: NodeReport): string[] {
  // A node that has never reported has no values.
  if (node.heardMs === null) return ['-', '-', '-', '-', '-']
  return [
    `${node.applied}`,
    `${node.commitsPerSecond}`,
    node.latencyMs === null ? '-' : `${node.latencyMs.p99.toFixed(1)} ms`,
    `${Math.round(node.memoryBytes / 2 ** 20)} MiB`,
    new Date(node.startedMs).toISOString(),
  ]
}

function membersText(status: Status): string {
  const { nodes, leader } = status
  const head = ['NODE', 'HOST', 'ROLE', 'STATE', 'REACHES', 'VERSION', 'URL']
  const rows = nodes.map((node) => [
    `${node.node}`,
    node.name ?? '-',
    node.node === leader ? 'leader' : node.role,
    stateText(node),
    node.reaches.join(' '),
    node.version ?? '-',
    node.url ?? '-',
  ])
  return `${standingText(status)}\n\n${table([head, ...rows])}`
}

const standingText = ({ standing, group, node }: Status): string =>
  plain(`${standing.message}. (Group ${group}, as node ${node} sees it)`)

function stateText({ state, heardMs, drain }: NodeReport): string {
  const text = state === 'silent' && heardMs !== null ? `silent for ${Math.round(heardMs / 1000)} s` : state
  if (drain === null) return text
  return `${text}, ${drain.effects.length > 0 || drain.isLeading ? 'draining' : 'drained'}`
}
