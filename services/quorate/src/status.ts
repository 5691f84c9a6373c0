// `quorate status`: the group as one of its nodes sees it.

import type { ClientOptions, DrainAnswer, NodeReport, Status, VotersAnswer } from '@quorate/client'
import { Nodes, resultOf } from '@quorate/client/base'
import { type Command, ProgramError, plain, table } from '@quorate/command-line'
import { addConnectionOptions, withClient } from './connection.ts'
import type { Io } from './io.ts'

export function statusCommand(program: Command, io: Io): void {
  showStatus(
    program.command('status').description('show whether the group works, its load, and what needs attention'),
    io,
    loadText,
  )
}

/** Lets a command print the group's status, and fail if something is wrong with the group. */
export function showStatus(command: Command, io: Io, textOf: (status: Status) => string): void {
  addConnectionOptions(
    command.option('--json', 'print the answer of GET /status').action(({ json }, self) =>
      withClient(GroupClient, self, io, async (client) => {
        const status = await client.status()
        const parts = [standingText(status), textOf(status), ...problemsText(status)]
        await io.out(json ? JSON.stringify(status) : parts.join('\n\n'))
        if (!status.standing.ok) throw new ProgramError(1)
      }),
    ),
  )
}

/** The body of POST /voters. */
export interface VotersRequest {
  readonly add: readonly number[]
  readonly remove: readonly number[]
  readonly dryRun: boolean
}

/** A change of the voters takes two rounds, which can last some seconds if a node has just died. */
const changeMs = 30_000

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

  async changeVoters(body: VotersRequest): Promise<VotersAnswer> {
    return resultOf(
      await this.nodes.ask(() => ({ method: 'POST', path: '/voters', body, answerMs: changeMs })),
    )
  }

  async close(): Promise<void> {
    this.nodes.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}

function loadText(status: Status): string {
  const head = ['NODE', 'STATE', 'APPLIED', 'COMMITS/S', 'P99', 'MEMORY', 'STARTED']
  const rows = status.nodes.map((node) => [`${node.node}`, stateText(node), ...valuesOf(node)])
  return table([head, ...rows])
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

const standingText = ({ standing, group, node }: Status): string =>
  plain(`${standing.message}. (Group ${group}, as node ${node} sees it)`)

/** Lists the problems, unless the first line has said everything. */
function problemsText({ problems }: Status): string[] {
  if (problems.length <= (problems[0]?.isCritical ? 1 : 0)) return []
  const items = problems.map(({ message, remedy }) => `- ${plain(message)}.\n  ${plain(remedy)}.`)
  return [['Problems:', ...items].join('\n')]
}

export function stateText({ state, heardMs, drain }: NodeReport): string {
  const text = state === 'silent' && heardMs !== null ? `silent for ${Math.round(heardMs / 1000)} s` : state
  if (drain === null) return text
  return `${text}, ${drain.effects.length > 0 || drain.isLeading ? 'draining' : 'drained'}`
}
