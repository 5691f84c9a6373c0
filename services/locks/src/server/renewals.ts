// Batches session renewals. Thousands of clients renew their sessions every few seconds, and a separate
// command for each renewal would keep all nodes busy and crowd everything else out of the log.

import { setTimeout as sleep } from 'node:timers/promises'
import { renewalsMax, type SessionLease } from '../machine/sessions.ts'
import type { LockNode } from './define.ts'
import { rejectEndedSession } from './state-info.ts'

type Leases = readonly (SessionLease | null)[]

interface Renewal {
  readonly session: string
  readonly call: { readonly isClosed: boolean }
}

/** The renewed lease of each session, or `null` if the session has ended. */
type LeasesBySession = ReadonlyMap<string, SessionLease | null>

interface Batch {
  readonly renewals: Renewal[]
  readonly leases: Promise<LeasesBySession>
}

/** How long a batch normally collects renewals. */
export const batchDelayMs = 300

/**
 * Sessions below this TTL use a shorter delay, because a client waits at most a fifth of its TTL for the
 * response.
 */
const shortTtlMs = 5_000
const shortBatchDelayMs = 50

/** Time for Node.js to notice which clients disconnected while this process was stalled. */
const disconnectDetectionMs = 10

export class Renewals {
  readonly #delayMs: number
  readonly #submit: (sessions: readonly string[]) => Promise<Leases>

  /** The batch that new renewals join, or `null` if the next renewal has to start one. */
  #openBatch: Batch | null = null

  /**
   * @param delayMs how long a batch collects renewals
   * @param submit renews sessions, and returns `null` for those that have ended
   */
  constructor(delayMs: number, submit: (sessions: readonly string[]) => Promise<Leases>) {
    this.#delayMs = delayMs
    this.#submit = submit
  }

  /**
   * Renews a session, unless its client disconnects before the command is submitted. Such a client may have
   * given the session up while this node was stalled, and a renewal would only block the session's locks for
   * another `ttlMs`.
   *
   * @param call the client's call; omitted if this node itself is the client
   * @throws {Rejection} `session-ended`
   */
  async renew(session: string, call: Renewal['call'] = { isClosed: false }): Promise<SessionLease> {
    this.#openBatch ??= this.#startBatch()
    const batch = this.#openBatch

    batch.renewals.push({ session, call })
    if (batch.renewals.length === renewalsMax) this.#openBatch = null

    const leases = await batch.leases
    return leases.get(session) ?? rejectEndedSession()
  }

  #startBatch(): Batch {
    const renewals: Renewal[] = []
    return { renewals, leases: this.#submitAfterDelay(renewals) }
  }

  async #submitAfterDelay(renewals: readonly Renewal[]): Promise<LeasesBySession> {
    await sleep(this.#delayMs)

    // Close this batch, unless it filled up and was closed earlier.
    if (this.#openBatch?.renewals === renewals) this.#openBatch = null
    await sleep(disconnectDetectionMs)

    const sessions = renewals.filter(({ call }) => !call.isClosed).map(({ session }) => session)
    const leases = sessions.length === 0 ? [] : await this.#submit(sessions)
    return new Map(sessions.map((session, index) => [session, leases[index] ?? null]))
  }
}

/**
 * Creates one batcher for short TTLs and one for all others. Returns a function that picks the right one for
 * a session.
 */
export function createRenewalBatchers(node: LockNode): (session: string) => Renewals {
  // Allow twice the usual deadline, because if commits slow down now, the lease may not survive a second
  // attempt. Clients do not wait for this deadline (C2.4).
  const submit = async (sessions: readonly string[]) =>
    node.submitCommand('keepAlive', sessions, { deadlineMs: 2 * node.deadlineMs }) as Promise<Leases>

  const urgent = new Renewals(shortBatchDelayMs, submit)
  const normal = new Renewals(batchDelayMs, submit)

  return (session) => {
    const ttlMs = node.state.sessions.get(session)?.ttlMs ?? 0
    return ttlMs < shortTtlMs ? urgent : normal
  }
}
