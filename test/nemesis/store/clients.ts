// Generates the load on the store. There are three kinds of clients, which all run in the nemesis process:
//
// - Workers send random reads, puts and transactions to their node.
// - Lease holders put a key with a lease, renew the lease a few times, and then let it expire.
// - Watchers follow a prefix, and keep resuming their watch at random nodes.

import { setTimeout as sleep } from 'node:timers/promises'
import { instantMs, mixSeeds } from '@quorate/testkit/internal/nemesis'
import { Random } from '@quorate/testkit/internal/simulation'
import { isOutage, type LeaseRequest } from './connection.ts'
import { leasedPrefix, type SentRequest } from './model.ts'
import type { Recorder } from './recorder.ts'

/** The prefix of all keys. */
export const rootPrefix = 'k/'

// A shared key consists of a folder and a name. There are only a few, so that workers compete for them.
const folders = ['a', 'b', 'c'].map((name) => `${rootPrefix}${name}/`)
const keyNames = ['1', '2', '3']

const workersPerNode = 4

/** Pause after a failed request, between watches, and while a worker is idle. */
const retryPauseMs = 40

/** The prefix of each watcher. */
const watchedPrefixes = [rootPrefix, rootPrefix, ...folders, `${folders[0]}${keyNames[0]}`]

/** Maximum time before a watcher picks a node again. */
const watchMsMax = 6000

const leaseTtlS = 4
const leasePauseMs = 500
const renewalsMax = 3
const renewalDelayMsMax = (leaseTtlS * 1000) / 2

export interface ClientOptions {
  readonly nodes: readonly number[]
  readonly seed: number

  /** Current revision of the store, which must be empty. Earlier revisions may have been compacted. */
  readonly baseRevision: number

  /** Maximum pause between two requests of a worker. */
  readonly pauseMsMax: number

  /** Receives the errors that no fault explains. */
  readonly onFailure: (error: Error) => void
}

interface Lease {
  readonly id: string

  /** The earliest instant at which the lease may expire: one TTL after its grant or renewal was sent. */
  readonly validUntil: number
}

/** The `modRevision` of each key in a worker's latest read. */
type KnownRevisions = ReadonlyMap<string, number>

export class Clients {
  /** Nodes whose workers and lease holders must not start anything new. */
  idleNodes: readonly number[] = []

  readonly #recorder: Recorder
  readonly #options: ClientOptions
  readonly #loops: Promise<void>[]
  readonly #stopping = new AbortController()
  #lastRequestId = 0

  /** Starts all clients, each with its own random number generator. */
  constructor(recorder: Recorder, options: ClientOptions) {
    const { nodes, seed, onFailure } = options
    this.#recorder = recorder
    this.#options = options

    const workerNodes = nodes.flatMap((node) => Array<number>(workersPerNode).fill(node))
    const workers = workerNodes.map((node, index) =>
      this.#runWorker(`${node}.${index}`, node, new Random(mixSeeds(seed, index))),
    )
    const leaseHolders = nodes.map((node, index) =>
      this.#runLeaseHolder(node, new Random(mixSeeds(seed + 1, index))),
    )
    const watchers = watchedPrefixes.map((prefix, index) =>
      this.#runWatcher(`watcher ${index}`, prefix, new Random(mixSeeds(~seed, index))),
    )

    this.#loops = [...workers, ...leaseHolders, ...watchers].map((loop) => loop.catch(onFailure))
  }

  async stop(): Promise<void> {
    this.#stopping.abort()
    await Promise.all(this.#loops)
  }

  async #runWorker(client: string, node: number, random: Random): Promise<void> {
    let knownRevisions: KnownRevisions = new Map()

    while (!this.#stopping.signal.aborted) {
      if (this.idleNodes.includes(node)) {
        await sleep(retryPauseMs)
        continue
      }

      const request = this.#drawRequest(random, knownRevisions)
      const response = await this.#recorder.send(client, node, request)
      if (response?.hasChanged === false) {
        knownRevisions = new Map(response.keys.map(({ key, modRevision }) => [key, modRevision]))
      }

      await sleep(response === undefined ? retryPauseMs : random.below(this.#options.pauseMsMax))
    }
  }

  /** Draws 40% reads, 30% puts and 30% transactions. */
  #drawRequest(random: Random, knownRevisions: KnownRevisions): SentRequest {
    const roll = random.below(10)

    const prefix = random.pick([rootPrefix, ...folders])
    if (roll < 3) return { type: 'range', prefix }
    if (roll < 4) return { type: 'range', prefix, revision: this.#drawRevision(random) }

    const id = this.#allocateRequestId()
    if (roll < 5) return { type: 'put', id, key: `${random.pick(folders)}new${id}`, isNew: true }
    if (roll < 7) return { type: 'put', id, key: drawSharedKey(random, folders) }
    return drawTransaction(random, id, knownRevisions)
  }

  /** Favors the highest revision, because every node must know a revision once any node has reported it. */
  #drawRevision(random: Random): number {
    const { baseRevision } = this.#options
    const { highestRevision } = this.#recorder

    const anyRevision = baseRevision + random.below(highestRevision - baseRevision + 1)
    return random.pick([highestRevision, anyRevision])
  }

  async #runLeaseHolder(node: number, random: Random): Promise<void> {
    while (!this.#stopping.signal.aborted) {
      if (!this.idleNodes.includes(node)) await this.#holdAndAbandonLease(node, random)
      await sleep(leasePauseMs)
    }
  }

  async #holdAndAbandonLease(node: number, random: Random): Promise<void> {
    // We choose the lease's id ourselves, so that it fits into a JavaScript number.
    const granted = await this.#requestLease(node, { ID: `${Date.now()}${node}`, TTL: leaseTtlS })
    if (granted === undefined) return

    const putId = this.#allocateRequestId()
    const key = `${leasedPrefix}${putId}.`
    await this.#recorder.send(`${node}.leases`, node, { type: 'put', id: putId, key, lease: granted.id })

    let lease: Lease = granted
    const renewals = random.below(renewalsMax + 1)
    for (let count = 0; count < renewals && !this.#stopping.signal.aborted; count++) {
      await sleep(random.below(renewalDelayMsMax))
      const renewed = await this.#requestLease(node, { ID: lease.id })
      if (renewed !== undefined) lease = renewed
    }

    // Record the expiry as an operation that is invoked when the lease runs out. If the store deletes the key
    // any earlier, the history is not linearizable.
    this.#recorder.operations.push({
      client: `lease ${lease.id}`,
      request: { type: 'expire', id: -putId, key },
      invokedAt: lease.validUntil,
      outcome: null,
    })
  }

  /** Grants or renews a lease. Returns `undefined` if it has expired, or if there is an outage. */
  async #requestLease(node: number, request: LeaseRequest): Promise<Lease | undefined> {
    const sentAt = instantMs()

    try {
      const { ID, TTL } = await this.#recorder.connectionTo(node).grantOrRenewLease(request)
      return TTL === 0 ? undefined : { id: ID, validUntil: sentAt + TTL * 1000 }
    } catch (error) {
      if (isOutage(error)) return undefined
      throw error
    }
  }

  async #runWatcher(name: string, prefix: string, random: Random): Promise<void> {
    const { signal } = this.#stopping
    const shouldStop = (): boolean => signal.aborted
    let from = this.#options.baseRevision + 1

    while (!signal.aborted) {
      const node = 1 + random.below(this.#options.nodes.length)
      const durationMs = random.below(watchMsMax)

      from = await this.#recorder.watch({ name, prefix, from, node, durationMs, shouldStop })
      await sleep(retryPauseMs)
    }
  }

  #allocateRequestId(): number {
    this.#lastRequestId += 1
    return this.#lastRequestId
  }
}

function drawSharedKey(random: Random, candidateFolders: readonly string[]): string {
  return random.pick(candidateFolders) + random.pick(keyNames)
}

/** Draws a transaction that empties one folder, and puts a key into each of the other folders. */
function drawTransaction(random: Random, id: number, knownRevisions: KnownRevisions): SentRequest {
  const key = random.pick([drawSharedKey(random, folders), ...knownRevisions.keys()])
  const modRevision = knownRevisions.get(key) ?? 0

  const deletedPrefix = random.pick(folders)
  const otherFolders = folders.filter((folder) => folder !== deletedPrefix)
  const puts = otherFolders.map((folder) => drawSharedKey(random, [folder]))

  return { type: 'transaction', id, key, modRevision, puts, deletedPrefix }
}
