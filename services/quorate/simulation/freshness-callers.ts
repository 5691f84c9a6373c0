// Two guarantees that all services share. Whichever node is asked, a query or a new watch includes each
// command that was confirmed before. And a client that gives up early still tells the true outcome.

import { strict as assert } from 'node:assert'
import { type ClientOptions, type Connection, connect, ServiceError, StoreClient } from '@quorate/client'
import type { Acting, SimulatedCaller } from '@quorate/testkit/service'
import { type Action, takeFirst, takeTurns } from './callers.ts'
import { Claims } from './claims.ts'
import type { Simulated, Workload } from './service.ts'

export function createFreshnessWorkload(): Workload {
  const claims = new Claims()
  /** The highest confirmed count of the ledger, and revision of the key `fresh`. */
  const confirmed = { count: 0, revision: 0 }
  let lastId = 0

  const mustBeFresh =
    (
      what: string,
      kind: keyof typeof confirmed,
      read: (client: Connection<Simulated>) => Promise<number | undefined>,
    ): Action<Connection<Simulated>> =>
    async (client) => {
      const before = confirmed[kind]
      const found = (await read(client)) ?? 0
      assert.ok(found >= before, `${what} has the ${kind} ${found}, although ${before} was confirmed before`)
    }

  const reads = [
    mustBeFresh('A query', 'count', (client) => client.part('ledger').query.count()),
    mustBeFresh('A new watch', 'count', (client) => takeFirst(client.part('ledger').watch.count())),
    mustBeFresh(
      'A get',
      'revision',
      async (client) => (await client.part('store').query.get({ key: 'fresh' }))?.revision,
    ),
    mustBeFresh(
      'A list',
      'revision',
      async (client) => (await client.part('store').query.list({ limit: 1 })).revision,
    ),
  ]

  async function write({ client }: Acting<Simulated>): Promise<void> {
    const [count, { revision }] = await Promise.all([
      client.part('ledger').submit.add(`fresh-${++lastId}`),
      client.part('store').submit.put({ key: 'fresh', value: 'x' }),
    ])
    confirmed.count = Math.max(confirmed.count, count)
    confirmed.revision = Math.max(confirmed.revision, revision)
  }

  /**
   * A client stays with the node that has last responded. So each action has a new one, which asks a random
   * node first.
   */
  const reader: SimulatedCaller<Simulated> = {
    async act(acting) {
      const {
        options,
        random,
        run: { cluster },
      } = acting
      await using client = connect<Simulated>(cluster.urls('direct', random.pick(cluster.nodes)), options)
      // The next command is confirmed while this client is already connected, so the reads follow it closely.
      await client.admin.query.time()
      await write(acting)
      await Promise.all(reads.map((read) => read(client, acting)))
    },
  }

  /** This caller has its own balancer, which often fails after it has passed a request on. */
  function openImpatient(options: ClientOptions, { run }: Acting<Simulated>) {
    const balancer = run.cluster.addBalancer(9090)
    return {
      balancer,
      store: new StoreClient({ ...options, urls: [balancer.url], webSocket: false, deadlineMs: 300 }),
    }
  }

  return {
    callers: {
      'fresh-reader': reader,
      impatient: {
        burst: 10,
        act: takeTurns(openImpatient, [
          async ({ balancer, store }, { random, run }) => {
            balancer.losesResponses = random.oneIn(10)
            await claims
              .send((id) => store.put('impatient', id))
              .catch((error) => {
                if (!(error instanceof ServiceError)) throw error
                run.count(`impatient call ${error.outcome}`)
              })
          },
        ]),
      },
    },

    async check({ applied }) {
      const puts = applied.filter(({ name, caller }) => name === 'store/put' && caller === 'impatient')
      claims.check(
        'The put',
        puts.map(({ input }) => Buffer.from((input as { value: string }).value).toString()),
      )
    },
  }
}
