// The harness for tests that follow our recovery advice step by step, as an operator would. It runs replicas
// with real data directories, and works on them with the real CLI. test/advice/README.md lists the advice.

import { randomUUID } from 'node:crypto'
import { renameSync } from 'node:fs'
import { join } from 'node:path'
import { connect, ServiceError } from '@quorate/client'
import { defineMachine, MemoryNetwork, openReplica, type Replica, type ReplicaOptions } from '@quorate/core'
import { openStorage } from '@quorate/storage'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { hangLimitMs, waitUntil } from '@quorate/test-support/wait-until'
import { equal, is } from 'uvu/assert'
import { finish, timeouts } from '../../services/quorate/src/program.test-support.ts'

/**
 * Defines a machine whose state is a list of rows. Different functions for `toRow` stand for different
 * builds, or for an impure reducer.
 */
export const defineRows = (toRow = (input: string): string => input) =>
  defineMachine({
    name: 'rows',
    version: 1,
    initial: () => ({ rows: [] as string[] }),
    reducers: { add: (state, input: string) => state.rows.push(toRow(input)) },
  })

type Rows = ReturnType<typeof defineRows>
type Options = Partial<ReplicaOptions<Rows>>

/** Runs a CLI command that must succeed, and returns its output. */
export async function quorate(...args: string[]): Promise<string> {
  const { code, out, problems } = await finish(...args)
  is(code, 0, problems.join('\n'))
  return out.join('\n')
}

/**
 * Asks a running node whether it may be recovered, as `recover` does before it stops an installed service.
 * Returns `allowed: WARNINGS`, or the error as `CODE: MESSAGE`.
 */
export async function checkRecovery(socket: string, voters?: readonly number[]): Promise<string> {
  await using client = connect([`unix:${socket}`], timeouts)

  try {
    const { warnings } = await client.admin.query.checkRecovery({ voters })
    return `allowed: ${warnings}`
  } catch (error) {
    if (!(error instanceof ServiceError)) throw error
    return `${error.code}: ${error.message}`
  }
}

export async function recoverDirectory(directory: string, ...args: string[]): Promise<void> {
  await quorate('recover', '--storage', directory, '--unchecked', '--yes', ...args)
}

/** @returns the directory that now has the old data */
export async function resetDirectory(directory: string): Promise<string> {
  return JSON.parse(await quorate('reset', '--storage', directory, '--yes', '--json')).oldData
}

/** Chooses a data directory as "Find the newest data" in docs/operate/backups.md says. */
export async function findNewest(directories: readonly string[]): Promise<string> {
  const candidates = []
  for (const directory of directories) {
    const { record, log } = JSON.parse(await quorate('inspect', directory, '--json'))
    candidates.push({ directory, epoch: record.epoch.ballot.number, commit: record.commit, last: log.last })
  }

  candidates.sort((a, b) => b.epoch - a.epoch || b.commit - a.commit || b.last - a.last)
  return candidates[0]?.directory as string
}

export class Hosts {
  readonly network: MemoryNetwork
  readonly #nodeids: readonly number[]
  readonly #options: Options
  readonly #folder = temporaryFolder('advice')
  readonly #running = new Map<number, Replica<Rows>>()

  constructor(nodeids: readonly number[] = [1, 2, 3], options: Options = {}) {
    this.#nodeids = nodeids
    this.#options = options
    this.network = new MemoryNetwork({ nodes: nodeids })
  }

  directory(nodeid: number): string {
    return join(this.#folder, `node-${nodeid}`)
  }

  unusedPath(): string {
    return join(this.#folder, randomUUID())
  }

  replica(nodeid: number): Replica<Rows> {
    return this.#running.get(nodeid) as Replica<Rows>
  }

  async start(nodeids = this.#nodeids, options: Options = {}): Promise<void> {
    for (const nodeid of nodeids) {
      const replica = await openReplica({
        machine: defineRows(),
        group: 'rows',
        voters: this.#nodeids,
        transport: this.network.node(nodeid),
        storage: await openStorage({ path: this.directory(nodeid) }),
        timeouts: { noQuorumMs: hangLimitMs },
        ...this.#options,
        ...options,
      })

      // The tests provoke these events, which would otherwise become process warnings.
      for (const event of ['warning', 'no-quorum', 'stopped'] as const) replica.on(event, () => {})
      this.#running.set(nodeid, replica)
    }
  }

  async stop(nodeids = [...this.#running.keys()]): Promise<void> {
    await Promise.all(nodeids.map((nodeid) => this.replica(nodeid).close()))
    for (const nodeid of nodeids) this.#running.delete(nodeid)
  }

  /** Adds a row, and waits until these nodes have applied it. */
  async add(row: string, nodeids = [...this.#running.keys()]): Promise<void> {
    const replicas = nodeids.map((nodeid) => this.replica(nodeid))
    await Promise.all(replicas.map((replica) => replica.ready()))
    await replicas[0]?.submit.add(row)
    await Promise.all(replicas.map((replica) => replica.barrier()))
  }

  /** Recovers the group from a node's data with the CLI, and restarts the node. */
  async recover(nodeid: number, options: Options = {}): Promise<void> {
    if (this.#running.has(nodeid)) await this.stop([nodeid])
    await recoverDirectory(this.directory(nodeid))
    await this.start([nodeid], options)
  }

  /** Resets nodes with the CLI, and restarts them. */
  async reset(nodeids: readonly number[], options: Options = {}): Promise<void> {
    await this.stop(nodeids.filter((nodeid) => this.#running.has(nodeid)))
    for (const nodeid of nodeids) await resetDirectory(this.directory(nodeid))
    await this.start(nodeids, options)
  }

  /** Moves data directories away, and returns their new paths. */
  moveAway(nodeids = this.#nodeids): string[] {
    return nodeids.map((nodeid) => {
      const path = this.unusedPath()
      renameSync(this.directory(nodeid), path)
      return path
    })
  }

  /** Backs up a stopped node, and returns the path of the backup. */
  async backUp(directory: string): Promise<string> {
    const file = this.unusedPath()
    await quorate('backup', file, '--storage', directory)
    return file
  }

  /** Restores a backup into a node's data directory. */
  async restore(file: string, nodeid = 1): Promise<void> {
    // A real host would read its node id and the voters from corosync.conf.
    const voters = this.#options.voters ?? this.#nodeids
    await quorate('restore', file, this.directory(nodeid), '--node', `${nodeid}`, '--voters', `${voters}`)
  }

  /** Waits until a node reports this reason for being unavailable. */
  async waitForObstacle(nodeid: number, reason: string): Promise<void> {
    await waitUntil(() => this.replica(nodeid).status.obstacle?.reason === reason, reason)
  }

  /** Checks that the group accepts a write, and that all running nodes have exactly these rows before it. */
  async assertRows(expected: readonly string[]): Promise<void> {
    await this.add('PROBE')
    for (const replica of this.#running.values()) {
      equal([...replica.state.rows], [...expected, 'PROBE'])
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }
}
