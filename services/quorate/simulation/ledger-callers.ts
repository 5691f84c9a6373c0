// `connect` on a user's service: outcomes, permissions, watches, events and effects.

import { strict as assert } from 'node:assert'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, ServiceError } from '@quorate/client'
import type { Acting, SimulatedRun } from '@quorate/testkit/service'
import { Claims } from './claims.ts'
import { EventReader } from './event-reader.ts'
import { isExplained, type Simulated, type Workload } from './service.ts'

export function createLedgerWorkload(): Workload & { task(key: string, signal: AbortSignal): Promise<void> } {
  const claims = new Claims()
  const copy = new Map<string, string>()
  const events = new EventReader()
  let confirmed = 0
  let watchedCount = 0
  let seen: SimulatedRun | undefined
  const running = new Map<string, AbortSignal>()

  /** A watch must leave a node whose daemon hangs, although that node still sends heartbeats. */
  function expectInWatches(count: number, { faults, isHarsh, cluster }: SimulatedRun): void {
    const fault = faults.at(-1)
    if (isHarsh || fault?.name !== 'daemon-pause') return
    const check = (): void =>
      assert.ok(fault.untilMs !== null || Math.min(copy.size, watchedCount) >= count, 'A watch stays stale')
    setTimeout(check, Math.max(15_000, 3 * cluster.failureDetectionMs) + 6_000)
  }

  async function act({ client, random, run }: Acting<Simulated>): Promise<void> {
    seen = run
    const { submit, query } = client.part('ledger')
    const mustFail = (call: Promise<unknown>, code: string, isUnapplied: () => boolean): Promise<unknown> =>
      call.then(
        () => assert.fail(`A call has succeeded instead of failing with '${code}'`),
        (error) => {
          if (error?.code !== code) throw error
          assert.ok(error.outcome === 'unapplied' || !isUnapplied(), `'${code}' has an unknown outcome`)
        },
      )
    const add = (name: 'add' | 'addPolitely') => async () => {
      const count = await claims.send((id) => submit[name](id))
      confirmed = Math.max(confirmed, count)
      expectInWatches(count, run)
    }
    await random.pick<() => Promise<unknown>>([
      add('add'),
      add('add'),
      add('addPolitely'),
      () =>
        claims.send(async (id) => {
          const send = () => submit.addPolitely(id, { idempotencyKey: id })
          const counts = [...(await Promise.all([send(), send()])), await send()]
          assert.equal(new Set(counts).size, 1, 'Calls with one key have different results')
        }),
      () => query.count(undefined, { stale: true }),
      () => claims.send((id) => submit.take(id, { holdMs: 3_000 })),
      () => submit.give(),
      () => mustFail(submit.refuse(), 'refused', () => true),
      () => mustFail(submit.add(7 as never), 'bad-request', () => run.faults.length === 0),
      () => submit.startTask(`${random.below(3)}`),
      () => submit.open().catch((error) => assert.ok(error.code === 'forbidden' || run.isHarsh, error)),
      async () => {
        const before = confirmed
        assert.ok((await query.count()) >= before, 'A query has missed a confirmed command')
      },
      async () => {
        if (random.oneIn(10)) {
          await mustFail(
            claims.send((id) => submit.addAndGive(id)),
            'second-command',
            () => false,
          )
        }
      },
    ])()
  }

  return {
    callers: {
      ann: { act },
      bob: { act, burst: 20 },
      // Only its bursts cost much: 15 s on each replica. They start with cheap commands, which must not
      // mislead the node.
      cruncher: {
        burst: 150,
        async act({ client, random, run }) {
          const { compute, skip } = client.part('ledger').submit
          if (run.faults.at(-1)?.name !== 'burst') return random.oneIn(2) ? compute(0) : skip()
          await Promise.all([skip(), skip()])
          await compute(100)
        },
      },
      laptop: {
        async act({ client, run: { cluster } }) {
          const { submit } = client.part('ledger')
          const { current, root } = cluster.clock
          await submit.give()
          // This is longer than a command is valid, and than the group remembers it.
          await cluster.clock.call(root, () => cluster.suspend(current, 72_000))
          await submit.give()
        },
      },
      'table-watcher': {
        async act({ client, signal, run }) {
          copy.clear()
          const onStartOver = () => run.count('watch started over')
          for await (const changes of client
            .part('ledger')
            .watch.entries(undefined, { signal, onStartOver })) {
            const before = copy.size
            for (const { key, after } of changes) {
              copy.set(key, after ?? assert.fail(`The watch has deleted ${key}`))
            }
            // The entries are numbered from 1 on.
            assert.ok(
              copy.size >= before &&
                (copy.size === 0 || copy.has(`${copy.size}`)) &&
                !copy.has(`${copy.size + 1}`),
              'The watch has a gap',
            )
          }
        },
      },
      'event-reader': {
        async act({ client, random, signal, run }) {
          const upgrade = () => run.faults.find(({ name }) => name === 'upgrade')
          const isUpgraded = upgrade()?.untilMs != null
          const code = await events.read(client.part('ledger'), { random, signal })
          run.count(`events ${code}`)
          assert.ok(
            code !== 'superseded' || (upgrade() && !isUpgraded),
            'Events are superseded without a cause',
          )
        },
      },
      'value-watcher': {
        async act({ client, signal }) {
          for await (const count of client.part('ledger').watch.count(undefined, { signal })) {
            assert.ok(count >= watchedCount, `The watch has gone back from ${watchedCount} to ${count}`)
            watchedCount = count
          }
        },
      },
    },

    async task(key, signal) {
      assert.ok(running.get(key)?.aborted !== false, `The effect ${key} runs twice`)
      const startMs = performance.now()
      running.set(key, signal)
      await sleep(8_000, null, { signal }).catch(() => {
        // A thrown error would only fail the effect.
        if (seen && !isExplained(seen, startMs)) {
          void Promise.reject(new Error(`The effect ${key} was aborted on a healthy node`))
        }
      })
      if (running.get(key) === signal) running.delete(key)
    },

    async check({ cluster }, operator) {
      await using client = connect<Simulated>(operator.urls, operator)
      const read = async (): Promise<Map<string, string>> => {
        for await (const rows of client.part('ledger').watch.entries()) {
          return new Map(rows.map(({ key, after }) => [key, `${after}`]))
        }
        throw new ServiceError('unavailable', 'The watch has ended')
      }
      const entries = await read()
      claims.check('The command', [...entries.values()])
      await cluster.until(
        'the watches catch up',
        () => Math.min(copy.size, watchedCount) >= entries.size,
        30_000,
      )
      await events.check(cluster, entries)
      for (const [key, id] of entries) assert.equal(copy.get(key), id, `The watch has another entry ${key}`)
    },
  }
}
