// The replicas of a cluster: one process on each node.

import { join } from 'node:path'
import type { CorosyncCluster } from '@quorate/testkit'
import type { Measured } from '../callers.ts'
import { LineProgram, sourceCommand } from '../line-program.ts'
import type { MemberSettings } from './member.ts'

const program = new URL('member.ts', import.meta.url)

export interface MembersOptions {
  /** Default: `'bench'`. */
  readonly group?: string
  /** Folder in which each replica gets a storage. Without a folder, the replicas have no storage. */
  readonly storageFolder?: string
  /** Whether the state has a table, whose entries are called seats. Default: false. */
  readonly seats?: boolean
  /** Whether the replicas have the direct channel. Default: true. */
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

  /** Starts replicas. Resolves when they have caught up. */
  async start(nodeids: readonly number[] = this.#nodeids): Promise<void> {
    for (const nodeid of nodeids) {
      const command = sourceCommand(program, JSON.stringify(this.#settings(nodeid)))
      this.#members.set(nodeid, new LineProgram(this.#cluster.node(nodeid), command))
    }
    await Promise.all(nodeids.map((nodeid) => this.#member(nodeid).respond()))
  }

  load(nodeid: number, inFlight: number, milliseconds: number): Promise<Measured> {
    return this.ask<Measured>(nodeid, `load ${inFlight} ${milliseconds}`)
  }

  /**
   * Loads all replicas at once, each with `inFlight` callers. Returns the sum of their commits per second.
   */
  async loadAll(inFlight: number, milliseconds: number): Promise<number> {
    const measured = await Promise.all(
      this.#nodeids.map((nodeid) => this.load(nodeid, inFlight, milliseconds)),
    )
    return measured.reduce((sum, { perSecond }) => sum + perSecond, 0)
  }

  ask<T>(nodeid: number, command: string): Promise<T> {
    return this.#member(nodeid).call<T>(command)
  }

  /** Kills a replica with SIGKILL. */
  async kill(nodeid: number): Promise<void> {
    await this.#member(nodeid).kill()
    this.#members.delete(nodeid)
  }

  /** @throws {Error} the replicas have applied different numbers of writes */
  async check(): Promise<void> {
    const counts = await Promise.all(this.#nodeids.map((nodeid) => this.ask<number>(nodeid, 'writes')))
    if (new Set(counts).size !== 1) {
      throw new Error(`The replicas applied different numbers of writes: ${counts}`)
    }
  }

  async end(): Promise<void> {
    await Promise.all([...this.#members.values()].map((member) => member.end()))
  }

  /** Returns the path of a replica's storage, or `null` if it has none. */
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
