// A group that two tenants share. The permission sweep acts as the tenant with the prefix `app/`, and must
// neither see nor change the *foreign* keys, locks and jobs of the other tenant.

import { type Identity, JobClient } from '@quorate/client'
import { Table } from '@quorate/core'
import { DevGroup } from '@quorate/server'
import { waitUntil } from '@quorate/test-support/wait-until'
import { type Nodes, timeouts } from '../../services/quorate/src/program.test-support.ts'
import { service } from '../../services/quorate/src/serve.ts'

/** Occurs in the names and values of foreign things, and in no request of the sweep. */
export const secret = 'hushed'

/** Each name is used for a key, a lock, a session, a job and a handler. */
export const names = { own: 'app/thing', foreign: 'other/thing', unused: 'other/empty' } as const

/** Foreign names that sort directly before and after the prefix `app/`. */
const hidden = [`app.${secret}`, `app0${secret}`]

export const prefixesOf = (prefix: string): NonNullable<Identity['prefixes']> => ({
  keys: [prefix],
  locks: [prefix],
  jobs: [prefix],
})

/** Finds the names and sessions of `app/`, whose contents may mention foreign things. */
const isOwn = /app\/|(client|operator):/

export class Neighbours {
  readonly nodes: Nodes

  /** Token of `rival`, an operator without restrictions, who owns all foreign things. */
  readonly rival: string

  readonly #end = new AbortController()
  readonly #working: Promise<void>[] = []
  #stirred = 0

  private constructor(nodes: Nodes, rival: string) {
    this.nodes = nodes
    this.rival = rival
  }

  static async open(): Promise<Neighbours> {
    const nodes = await DevGroup.open(service, { insecure: false, log: null, limits: { deadlineMs: 60_000 } })
    const neighbours = new Neighbours(
      nodes,
      await nodes.createToken('rival', { role: 'operator', prefixes: null }),
    )
    await neighbours.#plantForeign()
    return neighbours
  }

  /** Sends a request to node 1, and returns the parsed response. Throws if it is rejected. */
  async ask<T>(token: string, method: string, target: string, body?: unknown): Promise<T> {
    const response = await fetch(`${this.nodes.url(1)}${target}`, {
      method,
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
      body: body === undefined ? null : JSON.stringify(body),
    })

    const text = await response.text()
    if (!response.ok) throw new Error(`${method} ${target}: ${text}`)
    return text === '' ? (undefined as T) : JSON.parse(text)
  }

  /**
   * Calls an operation, such as `commands/jobs/run`, and returns its result.
   *
   * @throws {Error} it is rejected
   */
  async call<T>(token: string, operation: string, input: object): Promise<T> {
    return (await this.ask<{ result: T }>(token, 'POST', `/${operation}`, input)).result
  }

  /** Creates one thing of each kind with this name, or restores it. `text` becomes its content. */
  async plant(token: string, name: string, text: string): Promise<void> {
    const put = (job: string, fields: object) =>
      this.call(token, 'commands/jobs/put', { job, spec: { handler: name, input: text, ...fields } })

    await this.ask(token, 'PUT', `/keys/${encodeURIComponent(name)}?ttlMs=3600000`, text)
    await put(name, { overlap: 'allow' })
    await put(`${name}/hourly`, { every: '50m' })
    await this.hold(token, name, text)
  }

  /** Lets a client hold the lock with this name, in a session with the same name. */
  async hold(token: string, name: string, text: string): Promise<void> {
    const opening = { id: name, ttlMs: 300_000 }
    const { session } = await this.call<{ session: string }>(token, 'commands/locks/openSession', opening)

    const wants = [{ mode: 'shared', lock: name }]
    await this.call(token, 'commands/locks/acquire', { session, id: 'held', wants, value: text })
  }

  /**
   * Creates foreign things of every kind, so that every watch has something to report. Returns their name.
   */
  async stir(): Promise<string> {
    const name = `other/${secret}${++this.#stirred}`
    await this.plant(this.rival, name, secret)
    return name
  }

  /** Returns the foreign part of the state, and the parts that concern everybody. */
  async capture(): Promise<unknown> {
    const { replica, service } = this.nodes.node(1)
    const state = await replica.read((state) => state)

    const entries = Object.values(state)
      .flatMap((part) => Object.values(part))
      // The labels of a node have the handlers of all applications.
      .filter((table) => table !== state.jobs.nodes)
      .flatMap((table) => (table instanceof Table ? [...table] : []))
      .map((entry) => JSON.stringify(entry, (_, part) => (typeof part === 'bigint' ? `${part}` : part)))

    return {
      entries: entries.filter((entry) => /other\/|hushed|rival/.test(entry) && !isOwn.test(entry)),
      paused: state.locks.paused,
      drains: replica.status.drains,
      identities: service.identities.list(),
    }
  }

  async close(): Promise<void> {
    this.#end.abort()
    await Promise.all(this.#working)
    await this.nodes.close()
  }

  /** Run 1 is in progress on node 1. Run 2 is in progress on node 2, whose drain names it. */
  async #plantForeign(): Promise<void> {
    const { foreign } = names
    for (const name of [foreign, ...hidden]) await this.plant(this.rival, name, secret)
    await this.#startRun(1, foreign)
    await this.#startRun(2, hidden[0] as string)
    await this.call(this.rival, 'commands/admin/drain', { node: 2 })
  }

  async #startRun(nodeid: number, name: string): Promise<void> {
    const client = new JobClient({ urls: [this.nodes.url(nodeid)], token: this.rival, ...timeouts })
    const closed = this.#end.signal
    const working = client.work(
      {
        [name]: ({ log }) => {
          log(secret)
          return new Promise((resolve) => closed.addEventListener('abort', resolve))
        },
      },
      { signal: closed },
    )

    this.#working.push(working.finally(() => client.close()))

    const [run] = await client.run(name)
    await waitUntil(async () => (await client.output(run as number)) !== '')
  }
}
