// The workload for two guarantees that all services share:
//
// - Reads are fresh: on any node, a query or a new watch includes every command confirmed before it.
// - A client that gives up early still reports the true outcome of its command.

import { strict as assert } from 'node:assert'
import { type ClientOptions, type Connection, connect, ServiceError, StoreClient } from '@quorate/client'
import type { ServiceCluster } from '@quorate/testkit/internal/simulation'
import type { SimulatedRun } from '@quorate/testkit/service'
import { cycleThrough, readFirst } from './callers.ts'
import { Claims } from './claims.ts'
import type { CallerContext, Callers, Simulated, Workload } from './service.ts'

/** A number that only grows: the ledger's entry count, or the store's revision. */
type Counter = 'count' | 'revision'

/** One way to read a counter. */
interface Probe {
  /** Names the read in a failure message. */
  readonly subject: string

  readonly counter: Counter
  readonly read: (client: Connection<Simulated>) => Promise<number | undefined>
}

/** A client with a short deadline, behind a dedicated balancer that can be told to lose responses. */
interface ImpatientClient {
  readonly balancer: ServiceCluster['balancer']
  readonly store: StoreClient
}

const balancerPort = 9090

const probes: readonly Probe[] = [
  {
    subject: 'A query',
    counter: 'count',
    read: (client) => client.part('ledger').query.count(),
  },
  {
    subject: 'A new watch',
    counter: 'count',
    read: (client) => readFirst(client.part('ledger').watch.count()),
  },
  {
    subject: 'A get',
    counter: 'revision',
    async read(client) {
      const entry = await client.part('store').query.get({ key: 'fresh' })
      return entry?.revision
    },
  },
  {
    subject: 'A list',
    counter: 'revision',
    async read(client) {
      const page = await client.part('store').query.list({ limit: 1 })
      return page.revision
    },
  },
]

export class FreshnessWorkload implements Workload {
  /** The highest value of each counter that this workload's writes have returned. */
  readonly #confirmed: Record<Counter, number> = { count: 0, revision: 0 }

  readonly #claims = new Claims()
  #lastId = 0

  readonly callers: Callers = {
    'fresh-reader': { act: (context) => this.#readAfterWrite(context) },
    impatient: {
      burst: 10,
      act: cycleThrough(openImpatientClient, [(client, context) => this.#putImpatiently(client, context)]),
    },
  }

  async check({ applied }: SimulatedRun): Promise<void> {
    const puts = applied.filter(({ name, caller }) => name === 'store/put' && caller === 'impatient')
    const appliedIds = puts.map(({ input }) => Buffer.from((input as { value: string }).value).toString())
    this.#claims.check('The put', appliedIds)
  }

  async #readAfterWrite(context: CallerContext): Promise<void> {
    const { options, random } = context
    const { cluster } = context.run

    // A client sticks to the node that last responded, so it takes a new client to reach a random node.
    await using reader = connect<Simulated>(cluster.urls('direct', random.pick(cluster.nodes)), options)

    // Open the connection first, so that the reads follow the write as closely as possible.
    await reader.admin.query.time()
    await this.#write(context)
    await Promise.all(probes.map((probe) => this.#checkIsFresh(reader, probe)))
  }

  async #write({ client }: CallerContext): Promise<void> {
    this.#lastId += 1
    const [count, { revision }] = await Promise.all([
      client.part('ledger').submit.add(`fresh-${this.#lastId}`),
      client.part('store').submit.put({ key: 'fresh', value: 'x' }),
    ])

    this.#confirmed.count = Math.max(this.#confirmed.count, count)
    this.#confirmed.revision = Math.max(this.#confirmed.revision, revision)
  }

  async #checkIsFresh(client: Connection<Simulated>, { subject, counter, read }: Probe): Promise<void> {
    const confirmed = this.#confirmed[counter]
    const actual = (await read(client)) ?? 0
    assert.ok(
      actual >= confirmed,
      `${subject} has the ${counter} ${actual}, although ${confirmed} was confirmed before`,
    )
  }

  async #putImpatiently({ balancer, store }: ImpatientClient, { random, run }: CallerContext): Promise<void> {
    // The balancer then fails after forwarding the request, so a put that failed may still be applied.
    balancer.losesResponses = random.oneIn(10)

    await this.#claims
      .send((id) => store.put('impatient', id))
      .catch((error) => {
        if (!(error instanceof ServiceError)) throw error
        run.count(`impatient call ${error.outcome}`)
      })
  }
}

function openImpatientClient(options: ClientOptions, { run }: CallerContext): ImpatientClient {
  const balancer = run.cluster.addBalancer(balancerPort)
  const store = new StoreClient({ ...options, urls: [balancer.url], webSocket: false, deadlineMs: 300 })
  return { balancer, store }
}
