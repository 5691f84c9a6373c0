// Shares the CPU fairly among clients (C6.1). In each turn of the event loop, the node works for its clients
// for `turnMs` and queues the rest, so that the replica, timers and the watchdog keep running. Queued work is
// served round-robin, first by kind of client and then by client. A node that is not busy postpones nothing
// to a later turn.
//
// The time that a task spends in promise continuations has to count as well. Suppose that one read confirms
// 200 queries, each of which computes for 50 ms after an `await`. If they all started now, each would find
// the turn unused, and together they would block the node for 10 s. The scheduler therefore lets the
// microtasks of one call finish before it starts a task of another.

import { RequestError } from '../errors.ts'
import { type ClientKind, findKind } from './clients.ts'

/** Time budget for client work in one turn of the event loop. */
export const turnMs = 10

/**
 * The stages of a request, from the highest priority to the lowest:
 *
 * - `send` writes a response to its socket.
 * - `encode` turns a result into a response.
 * - `resume` continues a long read that paused.
 * - `handle` runs the operation.
 * - `begin` parses new input, or starts on the next chunk of a stream.
 *
 * A node finishes a client's requests before it starts new ones, because half-built responses would otherwise
 * fill its memory. For the same reason, `resume` is a stack: the work that paused last resumes first.
 */
const stages = ['send', 'encode', 'resume', 'handle', 'begin'] as const
export type Stage = (typeof stages)[number]

type Task = () => void
type Queues = Readonly<Record<Stage, Task[]>>

/** The queued work for one kind of client, by client name and in round-robin order. */
type Lane = Map<string, Queues>

/** Stands in for the client when it is not known. */
export const nobody = ''

/** The connection or call that owns a task. A bare client name acts as a requester that never closes. */
export type Requester = string | { readonly client: string; readonly isOpen: boolean }

export const clientName = (requester: Requester): string =>
  typeof requester === 'string' ? requester : requester.client

/** @throws {RequestError} `cancelled` if the client has disconnected, or its credential was revoked */
export function throwIfDisconnected(requester: Requester): void {
  if (typeof requester !== 'string' && !requester.isOpen) {
    throw new RequestError(499, 'cancelled', 'The client has disconnected')
  }
}

export class FairScheduler {
  readonly #lanes: Readonly<Record<ClientKind, Lane>> = {
    identities: new Map(),
    users: new Map(),
    outsiders: new Map(),
  }

  /** The lanes rotate, so that additional users or addresses do not delay the group's own identities. */
  readonly #laneOrder = new Set(Object.values(this.#lanes))

  /** End of this turn; `null` until work is done in it. */
  #turnEndMs: number | null = null

  #client: Requester = nobody

  /**
   * The requester whose microtasks may still be pending, or `null` if the scheduler is idle. It is set when
   * `call` or a queue starts a task, and cleared when `#serveAll` runs out of work or time.
   */
  #microtaskOwner: Requester | null = null

  /** True if the node has accepted a connection in this turn of the event loop. */
  #hasNewConnection = false

  /** Queued work yields to new connections until this time; `null` while it is not yielding. */
  #acceptUntilMs: number | null = null

  /** The client whose task runs now. After the task's first `await`, this is `nobody`. */
  get client(): Requester {
    return this.#client
  }

  /** Returns whether this turn has time for more work. The first call in a turn starts its clock. */
  hasTime(): boolean {
    if (this.#turnEndMs !== null) return performance.now() < this.#turnEndMs

    this.#startTurn()
    return true
  }

  /** Runs a task immediately if the node is not busy, and queues it otherwise. The task must not throw. */
  run(requester: Requester, stage: Stage, task: Task): void {
    if (this.isFree()) {
      this.runFor(requester, task)
    } else {
      this.#enqueue(requester, stage, task)
    }
  }

  /** Like `run`, but passes on the task's result or error. Code that awaits it counts as part of the task. */
  call<T>(requester: Requester, stage: Stage, task: () => T): T | Promise<T> {
    // The call that is already running may carry on. A bare name does not qualify, because it can stand for
    // many calls.
    if (typeof requester !== 'string' && requester === this.#microtaskOwner && this.hasTime()) {
      return this.runFor(requester, task)
    }

    // On an idle node, run the task now, and serve whatever is queued behind it once its microtasks are done.
    if (this.isFree() && this.#microtaskOwner === null) {
      this.#microtaskOwner = requester
      void Promise.resolve().then(drainMicrotasks).then(this.#serveAll)
      return this.runFor(requester, task)
    }

    return new Promise((resolve, reject) =>
      this.#enqueue(requester, stage, () => {
        try {
          resolve(task())
        } catch (error) {
          reject(error)
        }
      }),
    )
  }

  /** Like `waiting.then(next)`, but schedules `next` as the client's work, even if `waiting` rejects. */
  after<Value, T>(
    requester: Requester,
    stage: Stage,
    waiting: Promise<Value>,
    next: (value: Value) => T | Promise<T>,
  ): Promise<T> {
    return waiting.then(
      (value) => this.call(requester, stage, () => next(value)) as T | Promise<T>,
      (error) =>
        this.call(requester, stage, (): never => {
          throw error
        }),
    )
  }

  /**
   * Call this for each new connection. Node.js accepts only one per turn of the event loop, which would limit
   * a busy node to a hundred per second. While connections keep arriving, queued work therefore pauses for up
   * to `turnMs`.
   */
  recordNewConnection(): void {
    this.#hasNewConnection = true
  }

  get #hasQueuedWork(): boolean {
    const { identities, users, outsiders } = this.#lanes
    return identities.size + users.size + outsiders.size > 0
  }

  #startTurn(): void {
    this.#turnEndMs = performance.now() + turnMs
    setImmediate(this.#nextTurn)
  }

  /**
   * Returns whether new work can start immediately, because this turn has time and nothing is queued. Like
   * `hasTime`, it starts the turn's clock, on the assumption that the caller is about to do that work.
   */
  isFree(): boolean {
    return this.hasTime() && !this.#hasQueuedWork
  }

  /** Runs a short task immediately, skipping the queues. Work that it schedules is charged to `requester`. */
  runFor<T>(requester: Requester, task: () => T): T {
    const outer = this.#client
    this.#client = requester
    try {
      return task()
    } finally {
      this.#client = outer
    }
  }

  #enqueue(requester: Requester, stage: Stage, task: Task): void {
    const client = clientName(requester)
    const lane = this.#lanes[findKind(client)]
    const queues = lane.get(client) ?? { send: [], encode: [], resume: [], handle: [], begin: [] }

    queues[stage].push(() => {
      this.#microtaskOwner = requester
      this.runFor(requester, task)
    })
    lane.set(client, queues)
  }

  readonly #nextTurn = (): void => {
    const expectsConnections = this.#hasNewConnection && this.#hasQueuedWork
    this.#hasNewConnection = false
    this.#acceptUntilMs ??= performance.now() + turnMs

    // Skip this turn so that Node.js can accept the next connection: see `recordNewConnection`.
    if (expectsConnections && performance.now() < this.#acceptUntilMs) {
      setImmediate(this.#nextTurn)
      return
    }

    this.#acceptUntilMs = null
    this.#turnEndMs = null
    if (!this.#hasQueuedWork) return

    this.#startTurn()
    void Promise.resolve().then(this.#serveAll)
  }

  readonly #serveAll = async (): Promise<void> => {
    while (this.#hasQueuedWork && this.hasTime()) {
      const busyLanes = [...this.#laneOrder].filter(({ size }) => size > 0)

      // The lane that goes first now goes last next time.
      const firstLane = busyLanes[0] as Lane
      this.#laneOrder.delete(firstLane)
      this.#laneOrder.add(firstLane)

      for (const lane of busyLanes) {
        if (this.hasTime()) await this.#serveLane(lane)
      }
    }

    this.#microtaskOwner = null
  }

  /**
   * Runs the next client's tasks, and passes any unused time on to the clients after it. Clients thus get
   * equal time rather than an equal number of tasks.
   */
  async #serveLane(lane: Lane): Promise<void> {
    for (const [client, queues] of lane) {
      for (let task = dequeue(queues); task !== undefined; task = dequeue(queues)) {
        const hadPausedWork = queues.resume.length > 0
        task()
        await drainMicrotasks()
        if (this.hasTime()) continue

        // A long read that has just paused lets one other task overtake it in each turn. Otherwise, its
        // client could neither cancel it nor renew a lease.
        if (!hadPausedWork && queues.resume.length > 0) {
          const overtakingTask = queues.handle.shift() ?? queues.begin.shift()
          overtakingTask?.()
          await drainMicrotasks()
        }

        // Time is up, so the client moves to the back of its lane.
        lane.delete(client)
        if (hasTasks(queues)) lane.set(client, queues)
        return
      }

      lane.delete(client)
    }
  }
}

/**
 * Resolves once the microtask queue is empty. Call it from a microtask, because anywhere else `nextTick`
 * would run first.
 */
function drainMicrotasks(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve))
}

function hasTasks(queues: Queues): boolean {
  return stages.some((stage) => queues[stage].length > 0)
}

/** Removes and returns the task with the highest priority: see `stages`. */
function dequeue({ send, encode, resume, handle, begin }: Queues): Task | undefined {
  return send.shift() ?? encode.shift() ?? resume.pop() ?? handle.shift() ?? begin.shift()
}
