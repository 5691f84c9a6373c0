// Runs the lock service on three in-process nodes, and provides helpers to send them requests.

import type { MemoryNetwork } from '@quorate/core'
import { DevGroup, type DevOptions, type OpenNode } from '@quorate/server'
import { countPolls } from '@quorate/test-support/count-polls'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite, type Test } from 'uvu'
import type { LockReplica, locks } from '../machine/machine.ts'
import { lockService } from './service.ts'

/** Limits that only a hanging request exceeds, however slow the host is. */
const generousLimits = { deadlineMs: 60_000 }

// biome-ignore lint/suspicious/noExplicitAny: tests read any field of a response.
type Body = any

export interface HttpResponse {
  readonly status: number
  readonly headers: Readonly<Record<string, unknown>>
  readonly body: Body
}

export interface AskOptions {
  /** Node id. Default: 1. */
  readonly node?: number

  readonly token?: string
}

interface CallOptions extends AskOptions {
  /** Makes the call a long poll, which the node may hold open for this long. */
  readonly holdMs?: number
}

export class Nodes {
  readonly group: DevGroup<typeof locks>

  private constructor(group: DevGroup<typeof locks>) {
    this.group = group
  }

  static async open(options: DevOptions = {}): Promise<Nodes> {
    return new Nodes(await DevGroup.open(lockService, { log: null, limits: generousLimits, ...options }))
  }

  get urls(): readonly string[] {
    return [1, 2, 3].map((nodeid) => this.group.url(nodeid))
  }

  get network(): MemoryNetwork {
    return this.group.network
  }

  node(nodeid = 1): OpenNode<typeof locks> {
    return this.group.node(nodeid)
  }

  replica(nodeid = 1): LockReplica {
    return this.node(nodeid).replica
  }

  /** Injects an HTTP request into a node, without a socket. A JSON response is parsed. */
  readonly ask = async (
    method: 'GET' | 'POST' | 'PUT' | 'DELETE',
    url: string,
    body?: object,
    { node, token }: AskOptions = {},
  ): Promise<HttpResponse> => {
    const response = await this.node(node).app.inject({
      method,
      url,
      ...(body && { body }),
      ...(token !== undefined && { headers: { authorization: `Bearer ${token}` } }),
    })

    const { statusCode: status, headers, payload } = response
    const isJson = `${headers['content-type']}`.startsWith('application/json')
    return { status, headers, body: isJson ? JSON.parse(payload) : payload }
  }

  /** Calls a command. The response body is the result on success, and contains `error` otherwise. */
  readonly submit = (name: string, input?: object, options?: CallOptions): Promise<HttpResponse> =>
    this.#call(`/commands/locks/${name}`, input, options)

  /** Like `submit`, for a query. */
  readonly query = (name: string, input?: object, options?: CallOptions): Promise<HttpResponse> =>
    this.#call(`/queries/locks/${name}`, input, options)

  async #call(path: string, input?: object, { holdMs, ...options }: CallOptions = {}): Promise<HttpResponse> {
    const url = holdMs === undefined ? path : `${path}?holdMs=${holdMs}`
    const response = await this.ask('POST', url, input, options)
    return response.status === 200 ? { ...response, body: response.body.result } : response
  }

  /** Opens a session, and returns its name. */
  async openSession(options: AskOptions & { readonly ttlMs?: number } = {}): Promise<string> {
    const { ttlMs = 60_000, ...askOptions } = options
    const { body } = await this.submit('openSession', { ttlMs }, askOptions)
    return body.session
  }

  /**
   * Requests a lock exclusively. The request's id is the lock's name. The call returns within `holdMs`, even
   * if the request is still queued.
   *
   * @param overrides replaces or extends the request body
   */
  acquire(
    session: string,
    lock: string,
    overrides: object = {},
    options?: CallOptions,
  ): Promise<HttpResponse> {
    const request = { session, id: lock, wants: [{ mode: 'exclusive', lock }], ...overrides }
    return this.submit('acquire', request, options)
  }

  release(session: string, lock: string, options?: AskOptions): Promise<HttpResponse> {
    return this.submit('release', { session, id: lock }, options)
  }

  /** Returns how many long polls a node holds open. */
  polling(node = 1): Promise<number> {
    return countPolls(this.node(node))
  }

  /** Resolves when a node holds exactly `polls` long polls open. Default: one long poll, on node 1. */
  async untilPolling({ polls = 1, node = 1 } = {}): Promise<void> {
    await waitUntil(async () => (await this.polling(node)) === polls)
  }

  close(): Promise<void> {
    return this.group.close()
  }
}

export interface Context {
  nodes: Nodes
}

/** Returns a suite whose tests share the same nodes, so each test must use its own lock names. */
export function nodesSuite(name: string, options?: DevOptions): Test<Context> {
  const test = suite<Context>(name)

  test.before(async (context) => {
    context.nodes = await Nodes.open(options)
  })

  test.after(({ nodes }) => nodes.close())

  return test
}
