// Replicas on a cluster's nodes, and clients that write to their registers. Each replica has its own process.

import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import type { CorosyncCluster } from '@quorate/testkit'
import { ReplicaProcess, type ReplicaSettings } from '@quorate/testkit/internal/nemesis'
import { equal, ok } from 'uvu/assert'
import { hangLimitMs, waitUntil } from './wait-until.ts'

const defaultProgram = fileURLToPath(new URL('./programs/replica.ts', import.meta.url))
const voters = [1, 2, 3]

export interface StartOptions extends Partial<ReplicaSettings> {
  /** Script to run instead of programs/replica.ts. It must call `serveReplica`. */
  readonly program?: string
}

/** Starts a replica on a node. Nodes 1, 2 and 3 vote. */
export function startReplica(
  cluster: CorosyncCluster,
  nodeid: number,
  { program = defaultProgram, ...settings }: StartOptions = {},
): ReplicaProcess {
  return new ReplicaProcess(cluster.node(nodeid), {
    program,
    settings: { group: 'registers', voters, ...settings },
  })
}

/** Waits until these replicas are up to date, in a group with no other members. */
export async function allUpToDate(replicas: readonly ReplicaProcess[]): Promise<void> {
  const members = replicas.map(({ nodeid }) => nodeid).sort((a, b) => a - b)
  const description = `up to date with ${members}`

  await Promise.all(
    replicas.map((replica) =>
      replica.waitForStatus(
        description,
        (status) => status.primary && status.members.join() === members.join(),
      ),
    ),
  )
}

/** Waits until all replicas catch up. Returns their distinct content digests: only one if they agree. */
export async function digests(replicas: readonly ReplicaProcess[]): Promise<string[]> {
  const allDigests = await Promise.all(replicas.map(fetchDigest))
  return [...new Set(allDigests)]
}

/** Retries while the replica has no quorum. On a busy host, this can last for seconds after a fault. */
async function fetchDigest(replica: ReplicaProcess): Promise<string> {
  return waitUntil(() =>
    replica.request('digest', { deadlineMs: hangLimitMs }).catch((error: Error) => {
      if (!error.message.includes('No quorum')) throw error
      return null
    }),
  )
}

const inFlightMax = 4

/** Pause between two writes. Without it, the clients would take CPU time from the replicas. */
const pauseMs = 100

let lastClientId = 0

/**
 * A client that keeps a replica busy. It writes numbers to its own register, several at a time, and
 * remembers which were confirmed. The register keeps all numbers that were applied, so `assertKept` can
 * compare them.
 */
export class Writer {
  readonly #name: string
  readonly #key: string
  readonly #replica: ReplicaProcess
  readonly #confirmed: number[] = []
  readonly #writeLoops: readonly Promise<void>[]
  #lastId = 0
  #ended = false

  /** Starts writing immediately. Each command has at least `commandBytes` bytes. */
  constructor(replica: ReplicaProcess, { commandBytes = 0 } = {}) {
    lastClientId += 1
    this.#name = `client ${lastClientId}`
    this.#key = `clients/${String(lastClientId).padStart(commandBytes, '0')}`
    this.#replica = replica
    this.#writeLoops = Array.from({ length: inFlightMax }, () => this.#runWriteLoop())
  }

  /** Waits until `count` more writes are confirmed. */
  async confirms(count: number): Promise<void> {
    const wanted = this.#confirmed.length + count
    await waitUntil(
      () => this.#confirmed.length >= wanted,
      () => `${this.#confirmed.length} writes were confirmed, not ${wanted}`,
    )
  }

  /** Stops writing, and waits for the outstanding responses. */
  async end(): Promise<void> {
    this.#ended = true
    await Promise.all(this.#writeLoops)
  }

  /** Checks that a replica has every confirmed write, each of them once and in order. */
  async assertKept(replica: ReplicaProcess): Promise<void> {
    const registers = await replica.request('contents', { deadlineMs: hangLimitMs })
    const { applied = [] } = registers[this.#key] ?? {}
    const appliedIds = new Set(applied)

    const sortedIds = [...appliedIds].sort((a, b) => a - b)
    equal(applied, sortedIds, `${this.#name}: a write was applied twice or out of order`)

    const lostIds = this.#confirmed.filter((id) => !appliedIds.has(id))
    equal(lostIds, [], `${this.#name}: confirmed writes are lost`)

    ok(applied.every((id) => id <= this.#lastId))
  }

  /** Writes one value after the other until `end` is called or a write fails. */
  async #runWriteLoop(): Promise<void> {
    while (!this.#ended) {
      this.#lastId += 1
      const id = this.#lastId

      const { became } = await this.#replica.perform({ type: 'write', key: this.#key, id }, hangLimitMs)
      if (became === 'ok') this.#confirmed.push(id)
      else this.#ended = true

      await sleep(pauseMs)
    }
  }
}
