// Shares the CPU among clients. In each turn of the event loop, a node works for its clients for `turnMs`.
// The remaining work waits, so that the replica, timers and the watchdog keep running. Clients then take
// turns. While the node is not busy, nothing waits for a later turn (C6.1).
//
// A task continues in promises, whose time must count, too. Suppose that one read confirms 200 queries, each
// of which works for 50 ms after an `await`. If they all started now, each would find the turn unused, and
// together they would block the node for 10 s. So the task of another call starts only after the promises of
// the last one have run.

import { RequestError } from '../errors.ts'
import { type ClientKind, findKind } from './clients.ts'

/**
 * A node starts no further work for clients once a turn of the event loop has taken this many milliseconds.
 */
export const turnMs = 10

/**
 * Kinds of work, in the order in which one client's waiting work is done. A node ends requests before it
 * starts new ones. Otherwise, half-made responses would fill its memory. For this reason, the work that has
 * paused last resumes first.
 */
const stages = ['send', 'encode', 'resume', 'handle', 'begin'] as const
export type Stage = (typeof stages)[number]

type Task = () => void
type Queues = Readonly<Record<Stage, Task[]>>

/** The client of all work for which no client is known. */
export const nobody = ''

/**
 * The connection or the call for which a task runs. A client's name alone stands for one that never closes.
 */
export type Requester = string | { readonly client: string; readonly isOpen: boolean }

export const clientName = (requester: Requester): string =>
  typeof requester === 'string' ? requester : requester.client

/** @throws {RequestError} `cancelled`: the client has disconnected, or its credential was revoked */
export function stopIfLeft(requester: Requester): void {
  if (typeof requester !== 'string' && !requester.isOpen) {
    throw new RequestError(499, 'cancelled', 'The client has disconnected')
  }
}

export class FairScheduler {
  /** Waiting work by client. The first client is next. */
  readonly #lines: Readonly<Record<ClientKind, Map<string, Queues>>> = {
    identities: new Map(),
    users: new Map(),
    strangers: new Map(),
  }
  /**
   * The kinds of clients go first in turn. Otherwise, each further user or address would delay the group's
   * own identities.
   */
  readonly #order = new Set(Object.values(this.#lines))
  /** End of this turn; `null` until work is done in it. */
  #endMs: number | null = null
  #client: Requester = nobody
  /**
   * The requester of the last task, until the promises of that task have run. Waiting work continues then.
   */
  #active: Requester | null = null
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

  /**
   * Runs a task immediately if the node is not busy, and otherwise in the client's turn. It must not throw.
   */
  run(client: Requester, stage: Stage, task: Task): void {
    if (this.isFree()) this.runFor(client, task)
    else this.#enqueue(client, stage, task)
  }

  /**
   * Like `run`, for a task that returns or throws something. The code that awaits it counts as a part of the
   * task.
   */
  call<T>(client: Requester, stage: Stage, task: () => T): T | Promise<T> {
    // A name alone may stand for many calls.
    if (typeof client !== 'string' && client === this.#active && this.hasTime()) {
      return this.runFor(client, task)
    }
    if (this.isFree() && this.#active === null) {
      this.#active = client
      void Promise.resolve().then(drainMicrotasks).then(this.#serveAll)
      return this.runFor(client, task)
    }
    return new Promise((resolve, reject) =>
      this.#enqueue(client, stage, () => {
        try {
          resolve(task())
        } catch (error) {
          reject(error)
        }
      }),
    )
  }

  /**
   * Like `waiting.then(next)`, but the code that awaits it resumes in the client's turn, also after a
   * failure.
   */
  after<Value, T>(
    client: Requester,
    stage: Stage,
    waiting: Promise<Value>,
    next: (value: Value) => T | Promise<T>,
  ): Promise<T> {
    return waiting.then(
      (value) => this.call(client, stage, () => next(value)) as T | Promise<T>,
      (error) =>
        this.call(client, stage, (): never => {
          throw error
        }),
    )
  }

  /**
   * Call this for each new connection. Node.js accepts only one in each turn of the event loop. So while they
   * keep coming, waiting work pauses for up to `turnMs`. Otherwise, a busy node would accept only a hundred
   * in a second.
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
    queues[stage].push(() => {
      this.#active = requester
      this.runFor(requester, task)
    })
    line.set(client, queues)
  }

  /**
   * Gives the turn to the next client, and what it leaves to those after it. So clients get equal time, not
   * equal tasks.
   */
  readonly #nextTurn = (): void => {
    if (this.#givesWayToConnections()) return void setImmediate(this.#nextTurn)
    this.#endMs = null
    if (!this.#hasWaiting) return
    this.#startTurn()
    void Promise.resolve().then(this.#serveAll)
  }

  readonly #serveAll = async (): Promise<void> => {
    while (this.#hasWaiting && this.hasTime()) {
      const waiting = [...this.#order].filter(({ size }) => size > 0)
      const [first] = waiting
      if (first !== undefined && this.#order.delete(first)) this.#order.add(first)
      for (const line of waiting) if (this.hasTime()) await this.#serve(line)
    }
    this.#active = null
  }

  async #serve(line: Map<string, Queues>): Promise<void> {
    for (const [client, queues] of line) {
      for (let task = takeTask(queues); task !== undefined; task = takeTask(queues)) {
        const isAlone = queues.resume.length === 0
        task()
        await drainMicrotasks()
        if (this.hasTime()) continue
        // A long read lets one task pass in each turn. Otherwise, its client could neither cancel it nor
        // renew a lease.
        if (isAlone && queues.resume.length > 0) {
          const passing = queues.handle.shift() ?? queues.begin.shift()
          passing?.()
          await drainMicrotasks()
        }
        line.delete(client)
        if (stages.some((stage) => queues[stage].length > 0)) line.set(client, queues)
        return
      }
      line.delete(client)
    }
  }
}

/** Resolves when no microtask is left. Call it in a microtask: elsewhere, the tick would come before them. */
const drainMicrotasks = (): Promise<void> => new Promise((resolve) => process.nextTick(resolve))

const takeTask = ({ send, encode, resume, handle, begin }: Queues): Task | undefined =>
  send.shift() ?? encode.shift() ?? resume.pop() ?? handle.shift() ?? begin.shift()
