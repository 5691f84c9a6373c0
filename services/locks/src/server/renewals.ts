// Renews many sessions with each command. Thousands of clients renew their sessions every few seconds. If
// each renewal were a command, all nodes would be busy with them, and the log would soon contain nothing
// else.

import { setTimeout as sleep } from 'node:timers/promises'
import { renewalsMax, type SessionLease } from '../machine/sessions.ts'
import type { LockNode } from './define.ts'
import { noSession } from './state-info.ts'

type Leases = readonly (SessionLease | null)[]

interface Renewal {
  readonly session: string
  readonly call: { readonly isClosed: boolean }
}

interface Command {
  readonly renewals: Renewal[]
  /** The lease of each session; `null` if it has ended. */
  readonly leases: Promise<ReadonlyMap<string, SessionLease | null>>
}

/** Time for Node.js to notice which clients disconnected while this process hung. */
const noticeMs = 10

export class Renewals {
  readonly #pauseMs: number
  readonly #submit: (sessions: readonly string[]) => Promise<Leases>
  /** The next command; `null` until a session needs it. */
  #next: Command | null = null

  /**
   * @param pauseMs how long a command waits for further renewals
   * @param submit renews sessions, and returns `null` for those that have ended
   */
  constructor(pauseMs: number, submit: (sessions: readonly string[]) => Promise<Leases>) {
    this.#pauseMs = pauseMs
    this.#submit = submit
  }

  /**
   * Renews a session, unless its client disconnects before the command is submitted. Such a client may have
   * given the session up while this node hung. A renewal would only block the session's locks for another
   * `ttlMs`.
   *
   * @param call the client's call; omitted if this node itself is the client
   * @throws {Rejection} `session-ended`
   */
  async renew(session: string, call: Renewal['call'] = { isClosed: false }): Promise<SessionLease> {
    this.#next ??= this.#begin()
    const { renewals, leases } = this.#next
    if (renewals.push({ session, call }) === renewalsMax) this.#next = null
    return (await leases).get(session) ?? noSession()
  }

  #begin(): Command {
    const renewals: Renewal[] = []
    const submit = async (): Promise<ReadonlyMap<string, SessionLease | null>> => {
      await sleep(this.#pauseMs)
      if (this.#next?.renewals === renewals) this.#next = null
      await sleep(noticeMs)
      const sessions = renewals.filter(({ call }) => !call.isClosed).map(({ session }) => session)
      const leases = sessions.length === 0 ? [] : await this.#submit(sessions)
      return new Map(sessions.map((session, place) => [session, leases[place] ?? null]))
    }
    return { renewals, leases: submit() }
  }
}

/**
 * Returns the renewals that a session joins. They wait 300 ms for others, and then share one command. A
 * client waits for the response for at most a fifth of its TTL. So renewals of short sessions wait only 50
 * ms.
 */
export function groupRenewals(node: LockNode): (session: string) => Renewals {
  // If commits become slow just now, the lease may not survive a second attempt. Clients do not wait for this
  // deadline (C2.4).
  const submit = async (sessions: readonly string[]) =>
    node.submitCommand('keepAlive', sessions, { deadlineMs: 2 * node.deadlineMs }) as Promise<Leases>
  const soon = new Renewals(50, submit)
  const later = new Renewals(300, submit)
  return (session) => ((node.state.sessions.get(session)?.ttlMs ?? 0) < 5_000 ? soon : later)
}
