// Shares the CPU among clients. In each turn of the event loop, a node works for its clients for `turnMs`. The
// remaining work waits, so that the replica, timers and the watchdog keep running. Clients then take turns. While the
// node is not busy, nothing waits.

import { type ClientKind, findKind } from './clients.ts'

/** A node starts no further work for clients once a turn of the event loop has taken this many milliseconds. */
export const turnMs = 10

/**
 * Kinds of work, in the order in which one client's waiting work is done. A node ends requests before it starts new
 * ones. Otherwise, half-made responses would fill its memory. For this reason, the work that has paused last resumes
 * first.
 */
const stages = ['send', 'encode', 'resume', 'handle', 'begin'] as const
export type Stage = (typeof stages)[number]

type Task = () => void
type Queues = Readonly<Record<Stage, Task[]>>

/** The client of all work for which no client is known. */
export const nobody = ''

/** The connection or the call for which a task runs. A client's name alone stands for one that never closes. */
export type Requester = string | { readonly client: string; readonly isOpen: boolean }

export const clientName = (requester: Requester): string =>
  typeof requester === 'string' ? requester : requester.client

/** Returns whether nobody waits for the work any more: the client has disconnected, or its credential was revoked. */
export const hasLeft = (requester: Requester): boolean => typeof requester !== 'string' && !requester.isOpen

export class FairScheduler {
  /** Waiting work by client. The first client is next. */
  readonly #lines: Readonly<Record<ClientKind, Map<string, Queues>>> = {
    identities: new Map(),
    users: new Map(),
    strangers: new Map(),
  }
  /** The kinds of clients go first in turn. Otherwise, each further user or address would delay the group's own identities. */
  readonly #order = new Set(Object.values(this.#lines))
  /** End of this turn; `null` until work is done in it. */
  #endMs: number | null = null
  #client: Requester = nobody
  /** True if the node has accepted a connection in this turn of the event loop. */
  #hasAccepted = false
  /** Waiting work gives way to new connections until this time; `null` if it does not give way now. */
  #acceptUntilMs: number | null = null

  /** The client whose task runs now. After the task's first `await`, this is `nobody`. */
  get client(): Requester {
    return this.#client
  }

  /** Returns whether this turn has time for more work. The first call in a turn starts its clock. */
  hasTime(): boolean {
    if (this.#endMs !== null) return performance.now() < this.#endMs
    this.#startTurn()
    return true
  }

  /** Runs a task immediately if the node is not busy, and otherwise in the client's turn. It must not throw. */
  run(client: Requester, stage: Stage, task: Task): void {
    if (this.isFree()) this.runFor(client, task)
    else this.#enqueue(client, stage, task)
  }

  /** Like `run`, for a task that returns or throws something. */
  call<T>(client: Requester, stage: Stage, task: () => T): T | Promise<T> {
    if (this.isFree()) return this.runFor(client, task)
    return new Promise((resolve) => this.#enqueue(client, stage, () => resolve((async () => task())())))
  }

  /**
   * Call this for each new connection. Node.js accepts only one in each turn of the event loop. So while they keep
   * coming, waiting work pauses for up to `turnMs`. Otherwise, a busy node would accept only a hundred in a second.
   */
  noteConnection(): void {
    this.#hasAccepted = true
  }

  #givesWayToConnections(): boolean {
    const mayBeMore = this.#hasAccepted && this.#hasWaiting
    this.#hasAccepted = false
    this.#acceptUntilMs ??= performance.now() + turnMs
    if (mayBeMore && performance.now() < this.#acceptUntilMs) return true
    this.#acceptUntilMs = null
    return false
  }

  get #hasWaiting(): boolean {
    const { identities, users, strangers } = this.#lines
    return identities.size + users.size + strangers.size > 0
  }

  #startTurn(): void {
    this.#endMs = performance.now() + turnMs
    setImmediate(this.#nextTurn)
  }

  /** Returns whether new work can start immediately: this turn has time, and no work waits. */
  isFree(): boolean {
    return this.hasTime() && !this.#hasWaiting
  }

  /** Runs a short task immediately. The work that it schedules belongs to this client. */
  runFor<T>(client: Requester, task: () => T): T {
    const outer = this.#client
    this.#client = client
    try {
      return task()
    } finally {
      this.#client = outer
    }
  }

  #enqueue(requester: Requester, stage: Stage, task: Task): void {
    const client = clientName(requester)
    const line = this.#lines[findKind(client)]
    const queues = line.get(client) ?? { send: [], encode: [], resume: [], handle: [], begin: [] }
    queues[stage].push(() => this.runFor(requester, task))
    line.set(client, queues)
  }

  /** Gives the turn to the next client, and what it leaves to those after it. So clients get equal time, not equal tasks. */
  readonly #nextTurn = async (): Promise<void> => {
    if (this.#givesWayToConnections()) return void setImmediate(this.#nextTurn)
    this.#endMs = null
    if (this.#hasWaiting) this.#startTurn()
    const waiting = [...this.#order].filter(({ size }) => size > 0)
    const [first] = waiting
    if (first !== undefined && this.#order.delete(first)) this.#order.add(first)
    for (const line of waiting) {
      await this.#serve(line)
      if (!this.hasTime()) return
    }
  }

  async #serve(line: Map<string, Queues>): Promise<void> {
    for (const [client, queues] of line) {
      for (let task = takeTask(queues); task !== undefined; task = takeTask(queues)) {
        task()
        // A task continues in promises. They must run first, or their time would not count.
        await new Promise((resolve) => process.nextTick(resolve))
        if (this.hasTime()) continue
        line.delete(client)
        if (stages.some((stage) => queues[stage].length > 0)) line.set(client, queues)
        return
      }
      line.delete(client)
    }
  }
}

const takeTask = ({ send, encode, resume, handle, begin }: Queues): Task | undefined =>
  send.shift() ?? encode.shift() ?? resume.pop() ?? handle.shift() ?? begin.shift()
