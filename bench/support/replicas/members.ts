// Controls a group of replicas. Each node of the cluster runs one member, which is a process of member.ts.

import { join } from 'node:path'
import type { CorosyncCluster } from '@quorate/testkit'
import type { CallStats } from '../callers.ts'
import { LineProgram, sourceCommand } from '../line-program.ts'
import type { MemberSettings } from './member.ts'

const memberSource = new URL('member.ts', import.meta.url)

export interface MembersOptions {
  /** Default: `'bench'`. */
  readonly group?: string

  /** Parent of the replicas' data directories. Without it, they keep everything in memory. */
  readonly storageFolder?: string

  /** Whether the state has a table of seats. Default: false. */
  readonly seats?: boolean

  /** Whether the replicas may bypass Corosync's ring through the direct channel. Default: true. */
  readonly direct?: boolean
}

export class Members {
  readonly #cluster: CorosyncCluster
  readonly #options: MembersOptions
  readonly #members: Map<number, LineProgram> = new Map()

  constructor(cluster: CorosyncCluster, options: MembersOptions = {}) {
    this.#cluster = cluster
    this.#options = options
  }

  /** Starts replicas, by default on all nodes, and waits until they have caught up. */
  async start(nodeids: readonly number[] = this.#nodeids): Promise<void> {
    for (const nodeid of nodeids) {
      const command = sourceCommand(memberSource, JSON.stringify(this.#settings(nodeid)))
      this.#members.set(nodeid, new LineProgram(this.#cluster.node(nodeid), command))
    }

    await Promise.all(nodeids.map((nodeid) => this.#member(nodeid).readLine()))
  }

  measureWrites(nodeid: number, callers: number, durationMs: number): Promise<CallStats> {
    return this.call<CallStats>(nodeid, `load ${callers} ${durationMs}`)
  }

  /** Writes through all replicas concurrently, with `callers` on each. Returns total commits per second. */
  async measureTotalRate(callers: number, durationMs: number): Promise<number> {
    const stats = await Promise.all(
      this.#nodeids.map((nodeid) => this.measureWrites(nodeid, callers, durationMs)),
    )
    return stats.reduce((sum, { perSecond }) => sum + perSecond, 0)
  }

  /** Runs one of the commands in member.ts on a node whose replica is running. */
  call<T>(nodeid: number, command: string): Promise<T> {
    return this.#member(nodeid).call<T>(command)
  }

  /** Kills a replica with SIGKILL. */
  async kill(nodeid: number): Promise<void> {
    await this.#member(nodeid).kill()
    this.#members.delete(nodeid)
  }

  /** @throws {Error} if the replicas have applied different numbers of writes */
  async checkConsistency(): Promise<void> {
    const counts = await Promise.all(this.#nodeids.map((nodeid) => this.call<number>(nodeid, 'writes')))
    if (new Set(counts).size !== 1) {
      throw new Error(`The replicas applied different numbers of writes: ${counts}`)
    }
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#members.values()].map((member) => member.stop()))
  }

  /** Returns a replica's data directory, or `null` if it has none. */
  storagePath(nodeid: number): string | null {
    const { storageFolder } = this.#options
    return storageFolder === undefined ? null : join(storageFolder, `node-${nodeid}`)
  }

  #settings(nodeid: number): MemberSettings {
    const { group = 'bench', seats = false, direct = true } = this.#options
    return { voters: this.#nodeids, group, storagePath: this.storagePath(nodeid), seats, direct }
  }

  get #nodeids(): number[] {
    return this.#cluster.nodes.map(({ id }) => id)
  }

  #member(nodeid: number): LineProgram {
    return this.#members.get(nodeid) as LineProgram
  }
}
