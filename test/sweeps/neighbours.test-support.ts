// A group that two tenants share. The permission sweep acts as the tenant with the prefix `app/`, and must
// neither see nor change the *foreign* keys, locks and jobs of the other tenant.

import { type Identity, JobClient } from '@quorate/client'
import { Table } from '@quorate/core'
import { DevGroup } from '@quorate/server'
import { waitUntil } from '@quorate/test-support/wait-until'
import { type Nodes, timeouts } from '../../services/quorate/src/program.test-support.ts'
import { service } from '../../services/quorate/src/serve.ts'

/** A marker in foreign names and values. The sweep never sends it, so a response containing it is a leak. */
export const secret = 'hushed'

/** Each name is used for a key, a lock, a session, a job and a handler. */
export const names = { own: 'app/thing', foreign: 'other/thing', unused: 'other/empty' } as const

/** Foreign names that sort directly before and after the prefix `app/`. */
const adjacentNames = { before: `app.${secret}`, after: `app0${secret}` }

export const prefixesOf = (prefix: string): NonNullable<Identity['prefixes']> => ({
  keys: [prefix],
  locks: [prefix],
  jobs: [prefix],
})

/** Decides from a table entry's JSON whether it belongs to the other tenant. */
function isForeignEntry(json: string): boolean {
  const mentionsOtherTenant = /other\/|rival/.test(json) || json.includes(secret)

  // The sweep's own entries may mention foreign names too. They have its prefix or one of its sessions.
  const belongsToSweep = /app\/|(client|operator):/.test(json)
  return mentionsOtherTenant && !belongsToSweep
}

function formatEntry(entry: unknown): string {
  return JSON.stringify(entry, (_, value) => (typeof value === 'bigint' ? `${value}` : value))
}

export class Neighbours {
  readonly nodes: Nodes

  /** Token of `rival`, an operator without restrictions, who owns all foreign resources. */
  readonly rival: string

  readonly #closing = new AbortController()
  readonly #workers: Promise<void>[] = []
  #stirCount = 0

  private constructor(nodes: Nodes, rival: string) {
    this.nodes = nodes
    this.rival = rival
  }

  static async open(): Promise<Neighbours> {
    const nodes = await DevGroup.open(service, { insecure: false, log: null, limits: { deadlineMs: 60_000 } })
    const rivalToken = await nodes.createToken('rival', { role: 'operator', prefixes: null })

    const neighbours = new Neighbours(nodes, rivalToken)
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
   * @throws {Error} if the call is rejected
   */
  async call<T>(token: string, operation: string, input: object): Promise<T> {
    return (await this.ask<{ result: T }>(token, 'POST', `/${operation}`, input)).result
  }

  /** Creates or restores a key, two jobs and a held lock under this name, each with `text` as its content. */
  async plant(token: string, name: string, text: string): Promise<void> {
    const putJob = (job: string, fields: object) =>
      this.call(token, 'commands/jobs/put', { job, spec: { handler: name, input: text, ...fields } })

    await this.ask(token, 'PUT', `/keys/${encodeURIComponent(name)}?ttlMs=3600000`, text)
    await putJob(name, { overlap: 'allow' })
    await putJob(`${name}/hourly`, { every: '50m' })
    await this.hold(token, name, text)
  }

  /** Acquires the lock with this name in shared mode, in a session with the same name. */
  async hold(token: string, name: string, text: string): Promise<void> {
    const sessionOptions = { id: name, ttlMs: 300_000 }
    const { session } = await this.call<{ session: string }>(
      token,
      'commands/locks/openSession',
      sessionOptions,
    )

    const wants = [{ mode: 'shared', lock: name }]
    await this.call(token, 'commands/locks/acquire', { session, id: 'held', wants, value: text })
  }

  /** Creates foreign resources of all kinds, so every watch has something to report. Returns their name. */
  async stir(): Promise<string> {
    this.#stirCount += 1
    const name = `other/${secret}${this.#stirCount}`

    await this.plant(this.rival, name, secret)
    return name
  }

  /** Returns everything that the sweep must leave unchanged: the foreign entries and the group-wide state. */
  async capture(): Promise<unknown> {
    const { replica, service } = this.nodes.node(1)
    const state = await replica.read((state) => state)

    const entries = Object.values(state)
      .flatMap((serviceState) => Object.values(serviceState))
      // Skip the nodes, because their labels list the job handlers of both tenants.
      .filter((table) => table !== state.jobs.nodes)
      .flatMap((table) => (table instanceof Table ? [...table] : []))
      .map(formatEntry)

    return {
      entries: entries.filter(isForeignEntry),
      paused: state.locks.paused,
      drains: replica.status.drains,
      identities: service.identities.list(),
    }
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await Promise.all(this.#workers)
    await this.nodes.close()
  }

  /**
   * Creates the other tenant's resources, and starts run 1 on node 1 and run 2 on node 2. Node 2 is then
   * drained, so that the status of its drain mentions a foreign run.
   */
  async #plantForeign(): Promise<void> {
    const { foreign } = names
    for (const name of [foreign, adjacentNames.before, adjacentNames.after]) {
      await this.plant(this.rival, name, secret)
    }

    await this.#startRun(1, foreign)
    await this.#startRun(2, adjacentNames.before)
    await this.call(this.rival, 'commands/admin/drain', { node: 2 })
  }

  /** Starts a job run that logs the secret and then stays in progress until `close` is called. */
  async #startRun(nodeid: number, name: string): Promise<void> {
    const client = new JobClient({ urls: [this.nodes.url(nodeid)], token: this.rival, ...timeouts })
    const closed = this.#closing.signal
    const working = client.work(
      {
        [name]: ({ log }) => {
          log(secret)
          return new Promise((resolve) => closed.addEventListener('abort', resolve))
        },
      },
      { signal: closed },
    )

    this.#workers.push(working.finally(() => client.close()))

    const [run] = await client.run(name)
    await waitUntil(async () => (await client.output(run as number)) !== '')
  }
}
