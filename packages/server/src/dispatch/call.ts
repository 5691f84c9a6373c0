// One call of an operation, as the operation's code sees it.

import type { Identity, Page } from '@quorate/client'
import type { Caller, Commands, EventOf, Machine, StateOf } from '@quorate/core'
import type { FastifyReply } from 'fastify'
import { Scope } from '../access/prefixes.ts'
import { callerOf } from '../access/users.ts'
import type { CallRequest } from '../adapters/http/read-requests.ts'
import { fillPage, type PageEntry } from '../service/pages.ts'
import type { ServiceNode } from '../service/service-node.ts'
import type { Listener, Topics } from '../service/topics.ts'
import { reportIfSlow } from './slow-queries.ts'

/** The parts of a service on one node that all its calls share. */
export interface Host<M extends Machine = Machine, Context = unknown> {
  readonly node: ServiceNode<M>
  readonly topics: Topics<EventOf<M>>
  readonly context: Context
}

export interface CallOptions {
  /** Name of the operation. */
  readonly name: string
  readonly request: CallRequest
  /** The reply to the request, or to its batch. */
  readonly reply: FastifyReply
  /** True if reads may return this node's own state. */
  readonly isStale: boolean
  /** True if the command gets the request's idempotency key. */
  readonly isKeyed: boolean
  /** Fires when the call must stop waiting. `null` if the operation never waits. */
  readonly hold: AbortSignal | null
}

export class Call<M extends Machine = Machine, Context = unknown> {
  readonly node: ServiceNode<M>
  /** The result of the service's `setup` on this node. */
  readonly context: Context
  readonly topics: Topics<EventOf<M>>
  /** The authenticated client. */
  readonly identity: Identity
  readonly #options: CallOptions

  constructor({ node, topics, context }: Host<M, Context>, options: CallOptions) {
    this.node = node
    this.context = context
    this.topics = topics
    this.identity = options.request.identity
    this.#options = options
  }

  /** The client as reducers see it. */
  get caller(): Caller {
    return callerOf(this.identity)
  }

  /** The header `Idempotency-Key`; `undefined` if the request has none. */
  get idempotencyKey(): string | undefined {
    return this.#options.request.headers['idempotency-key'] as string | undefined
  }

  /** True once the client has disconnected. */
  get isClosed(): boolean {
    return this.#options.reply.raw.destroyed
  }

  /** Submits a command for the caller. Each copy of a request with an idempotency key gets the first outcome. */
  get submit(): Commands<M> {
    const { request, isKeyed } = this.#options
    return this.node.submitFor(isKeyed ? request : null, this.caller)
  }

  /** Returns the names of a kind, such as `locks`, that the caller may use. */
  scope(kind: string): Scope {
    return new Scope(this.identity, kind)
  }

  /** Reads as `ServiceNode.read` does, or from this node's own state if the client has asked for `stale`. */
  async read<T>(select: (state: StateOf<M>) => T): Promise<Awaited<T>> {
    const { isStale, name } = this.#options
    return await this.node.readMaybeStale(isStale, reportIfSlow(this.node, name, select))
  }

  /**
   * Reads one page of a list. The node serves other clients meanwhile.
   *
   * @param list yields the entries after the cursor of the input, such as those of a table
   */
  page<Item>(
    { limit }: { readonly limit: number },
    list: (state: StateOf<M>) => Iterable<PageEntry<Item>>,
  ): Promise<Page<Item>> {
    return this.read((state) => fillPage(this.node.yielding(list(state)), limit))
  }

  /**
   * Waits until `isDone` accepts the selected value, or until the client's `holdMs` is over. Returns the value at that
   * moment. It starts with this node's state, so `submit` or `read` first.
   *
   * @param topics `select` runs only after events with one of these topics. Default: after each change of the state
   * @throws {TypeError} the operation does not have `waits: true`
   */
  async until<T>(
    select: (state: StateOf<M>) => T,
    isDone: (value: T) => boolean,
    topics?: readonly string[],
  ): Promise<T> {
    const { hold } = this.#options
    if (hold === null) throw new TypeError('An operation that uses until needs the option waits: true')
    let value = select(this.node.state)
    if (isDone(value) || hold.aborted) return value
    let resume = (): void => {}
    const wake = (): void => resume()
    const ends = topics?.map((topic) => this.topics.subscribe(topic, wake)) ?? [
      this.node.replica.subscribe((state) => state, wake),
    ]
    hold.addEventListener('abort', wake)
    try {
      do {
        await new Promise<void>((resolve) => {
          resume = resolve
        })
        value = select(this.node.state)
      } while (!isDone(value) && !hold.aborted)
      return value
    } finally {
      hold.removeEventListener('abort', wake)
      for (const end of ends) end()
    }
  }
}

/** The call of a watch, which lasts until its stream closes. */
export class WatchCall<M extends Machine = Machine, Context = unknown> extends Call<M, Context> {
  readonly #stream: StreamHandle

  constructor(host: Host<M, Context>, options: CallOptions, stream: StreamHandle) {
    super(host, options)
    this.#stream = stream
  }

  /** Tells the node that the feed may have new values. */
  readonly wake = (): void => this.#stream.wake()

  /** Runs a function when the stream closes, as in `call.defer(replica.subscribe(select, call.wake))`. */
  defer(end: () => void): void {
    this.#stream.ends.push(end)
  }

  /** Calls the listener for each event with this topic, until the stream closes. */
  subscribe(topic: string, listener: Listener<EventOf<M>>): void {
    this.defer(this.topics.subscribe(topic, listener))
  }

  /** Returns a bounded set for news that the state does not show, such as the names of what has changed. */
  collect<Item>(): Collector<Item> {
    let items: Set<Item> | null = null
    return {
      add: (item) => {
        if (item === null || items?.add(item).size === collectedMax) items = null
        this.wake()
      },
      take() {
        const taken = items && [...items]
        items = new Set()
        return taken
      },
    }
  }
}

/** If a client has this many unread items, they are dropped. */
const collectedMax = 256

export interface Collector<Item> {
  /** Adds an item, and wakes the feed. `null` says that items were missed. */
  add(item: Item | null): void
  /** Removes and returns the items. Returns `null` at first, and if some were missed: the client must read the state. */
  take(): Item[] | null
}

export interface StreamHandle {
  wake(): void
  readonly ends: (() => void)[]
}
