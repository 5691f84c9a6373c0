// Sends requests and opens watches on behalf of the store's clients, and records everything that they see for
// verdict.ts to check. Outages are expected during faults, so only other errors are thrown.

import { instantMs } from '@quorate/testkit/internal/nemesis'
import { type Connection, isNotFound, isOutage } from './connection.ts'
import { isProgressNotification, type SentRequest, type StoreResponse, type WatchResponse } from './model.ts'
import type { RecordedWatch, StoreOperation } from './verdict.ts'

interface WatchOptions extends Omit<RecordedWatch, 'responses'> {
  readonly node: number
  readonly durationMs: number

  /** Polled with the first revision that the watch has not covered yet. */
  readonly shouldStop: (nextRevision: number) => boolean
}

const progressIntervalMs = 100

export class Recorder {
  readonly operations: StoreOperation[] = []
  readonly watches: RecordedWatch[] = []

  /** The highest revision that any request has returned. */
  highestRevision: number

  readonly #connections: readonly Connection[]

  /** @param connections one for each node, in the order of their ids */
  constructor(connections: readonly Connection[], baseRevision: number) {
    this.#connections = connections
    this.highestRevision = baseRevision
  }

  connectionTo(node: number): Connection {
    return this.#connections[node - 1] as Connection
  }

  /** Sends and records a request. Returns `undefined` if it failed in a way that a fault explains. */
  async send(client: string, node: number, request: SentRequest): Promise<StoreResponse | undefined> {
    const operation: StoreOperation = { client, request, invokedAt: instantMs(), outcome: null }
    this.operations.push(operation)

    try {
      const response = await this.connectionTo(node).send(request)
      operation.outcome = { response, returnedAt: instantMs() }
      this.highestRevision = Math.max(this.highestRevision, response.revision)
      return response
    } catch (error) {
      const hasLeaseExpired = 'lease' in request && isNotFound(error)
      if (isOutage(error) || hasLeaseExpired) return undefined

      throw new Error(`Node ${node} rejected ${JSON.stringify(request)}: ${(error as Error).message}`)
    }
  }

  /**
   * Runs and records a watch until `durationMs` has passed, `shouldStop` returns true, or an outage occurs.
   * Returns the revision from which to resume, which it tracks in the same way as etcd's client.
   */
  async watch({ name, prefix, from, node, durationMs, shouldStop }: WatchOptions): Promise<number> {
    const responses: WatchResponse[] = []
    this.watches.push({ name: `${name} at node ${node}`, prefix, from, responses })

    const call = this.connectionTo(node).watch(prefix, from)
    const endMs = instantMs() + durationMs
    let nextRevision = from

    const timer = setInterval(() => {
      if (instantMs() > endMs || shouldStop(nextRevision)) {
        call.cancel()
      } else {
        call.requestProgress()
      }
    }, progressIntervalMs)

    try {
      for await (const response of call.responses()) {
        responses.push(response)
        nextRevision = Math.max(nextRevision, lastRevisionOf(response) + 1)
      }
    } catch (error) {
      // Our own cancellation also ends up here, and counts as an outage.
      if (!isOutage(error)) throw error
    } finally {
      clearInterval(timer)
      call.cancel()
    }

    return nextRevision
  }
}

function lastRevisionOf(response: WatchResponse): number {
  if (isProgressNotification(response)) return response
  return response.at(-1)?.revision ?? 0
}
