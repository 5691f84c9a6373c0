// The workload for an application's own service, reached through `connect`. It uses the ledger to check the
// outcomes of commands, permissions, watches, events and effects.

import { strict as assert } from 'node:assert'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Connection, connect, ServiceError } from '@quorate/client'
import type { SimulatedRun } from '@quorate/testkit/service'
import type { Random } from './board.ts'
import { failSimulation, together } from './callers.ts'
import { Claims } from './claims.ts'
import { EventReader } from './event-reader.ts'
import type { TaskHandler } from './ledger.ts'
import {
  type CallerContext,
  type Callers,
  isExplainedByFault,
  type OperatorOptions,
  type Simulated,
  type Workload,
} from './service.ts'

type Ledger = ReturnType<typeof ledgerOf>

/** The ledger only accepts strings. */
const invalidId = 7 as never

const taskDurationMs = 8_000
const catchUpTimeoutMs = 30_000

/** Longer than a command stays valid, and longer than the group remembers it. */
const suspensionMs = 72_000

/** Time allowed for a watch to move, once its node has noticed that its daemon hangs. */
const watchFailoverMs = 6_000

export class LedgerWorkload implements Workload {
  readonly #claims = new Claims()
  readonly #watches = new LedgerWatches()
  readonly #eventReader = new EventReader()

  /** The abort signal of each running task, by key. */
  readonly #runningTasks = new Map<string, AbortSignal>()

  /** The highest entry count that `#add` has seen confirmed. */
  #confirmedCount = 0

  /** Set by the first caller that acts, because a task has no other access to the run. */
  #run: SimulatedRun | undefined

  readonly callers: Callers = {
    ann: { act: (context) => this.#makeRandomCall(context) },
    bob: { act: (context) => this.#makeRandomCall(context), burst: 20 },
    cruncher: { burst: 150, act: consumeCpu },
    laptop: { act: suspendBetweenCommands },
    'table-watcher': { act: (context) => this.#watches.followEntries(context) },
    'event-reader': { act: (context) => this.#followEvents(context) },
    'value-watcher': { act: (context) => this.#watches.followCount(context) },
  }

  /** Performs the ledger's effect, which must not run twice concurrently or be aborted on a healthy node. */
  readonly performTask: TaskHandler = async (key, signal) => {
    const previousSignal = this.#runningTasks.get(key)
    assert.ok(previousSignal === undefined || previousSignal.aborted, `The effect ${key} runs twice`)

    const startMs = performance.now()
    this.#runningTasks.set(key, signal)
    await sleep(taskDurationMs, null, { signal }).catch(() => {
      // Throwing here would only fail the effect.
      if (this.#run && !isExplainedByFault(this.#run, startMs)) {
        failSimulation(`The effect ${key} was aborted on a healthy node`)
      }
    })

    // If this task was aborted, its successor may already have taken over the key.
    if (this.#runningTasks.get(key) === signal) this.#runningTasks.delete(key)
  }

  async check({ cluster }: SimulatedRun, operator: OperatorOptions): Promise<void> {
    await using client = connect<Simulated>(operator.urls, operator)
    const entries = await readEntries(ledgerOf(client))
    this.#claims.check('The command', [...entries.values()])

    await cluster.until(
      'the watches catch up',
      () => this.#watches.haveReached(entries.size),
      catchUpTimeoutMs,
    )
    await this.#eventReader.check(cluster, entries)
    this.#watches.checkEntries(entries)
  }

  async #makeRandomCall({ client, random, run }: CallerContext): Promise<void> {
    this.#run = run
    const ledger = ledgerOf(client)
    const { submit, query } = ledger

    const call = random.pick<() => Promise<unknown>>([
      // Listed twice to double its share of the calls.
      () => this.#add(ledger, 'add', run),
      () => this.#add(ledger, 'add', run),
      () => this.#add(ledger, 'addPolitely', run),
      () => this.#addTogether(ledger, random, run),
      () => this.#addTogether(ledger, random, run),
      () => together(random, () => this.#claims.send((id) => submit.take(id))),
      () => this.#claims.send((id) => addRepeatedlyWithOneKey(ledger, id)),
      () => query.count(undefined, { stale: true }),
      () => this.#claims.send((id) => submit.take(id, { holdMs: 3_000 })),
      () => submit.give(),
      () => assertFails(submit.refuse(), 'refused', { mustBeUnapplied: () => true }),
      () =>
        assertFails(submit.add(invalidId), 'bad-request', { mustBeUnapplied: () => run.faults.length === 0 }),
      () => submit.startTask(`${random.below(3)}`),
      () => submit.open().catch((error) => assert.ok(error.code === 'forbidden' || run.isHarsh, error)),
      () => this.#checkQueryIsFresh(ledger),
      () => this.#maybeTrySecondCommand(ledger, random),
    ])
    await call()
  }

  async #add({ submit }: Ledger, command: 'add' | 'addPolitely', run: SimulatedRun): Promise<void> {
    const count = await this.#claims.send((id) => submit[command](id))
    this.#confirmedCount = Math.max(this.#confirmedCount, count)
    this.#watches.scheduleFailoverCheck(count, run)
  }

  /** Makes concurrent calls, some of which fail before they reach the log. */
  #addTogether(ledger: Ledger, random: Random, run: SimulatedRun): Promise<void> {
    const command = random.pick(['add', 'addPolitely'] as const)
    const mustBeUnapplied = () => run.faults.length === 0

    return together(random, () => {
      if (!random.oneIn(4)) return this.#add(ledger, command, run)
      return assertFails(ledger.submit[command](invalidId), 'bad-request', { mustBeUnapplied })
    })
  }

  async #checkQueryIsFresh({ query }: Ledger): Promise<void> {
    const confirmedCount = this.#confirmedCount
    const count = await query.count()
    assert.ok(count >= confirmedCount, 'A query has missed a confirmed command')
  }

  async #maybeTrySecondCommand({ submit }: Ledger, random: Random): Promise<void> {
    if (!random.oneIn(10)) return

    const call = this.#claims.send((id) => submit.addAndGive(id))
    await assertFails(call, 'second-command', { mustBeUnapplied: () => false })
  }

  async #followEvents({ client, random, signal, run }: CallerContext): Promise<void> {
    const findUpgrade = () => run.faults.find(({ name }) => name === 'upgrade')
    const wasAlreadyUpgraded = findUpgrade()?.untilMs != null

    const code = await this.#eventReader.read(ledgerOf(client), { random, signal })
    run.count(`events ${code}`)

    const overlapsUpgrade = findUpgrade() !== undefined && !wasAlreadyUpgraded
    assert.ok(code !== 'superseded' || overlapsUpgrade, 'Events are superseded without a cause')
  }
}

/** The ledger as its two watches have reported it. */
class LedgerWatches {
  readonly #entries = new Map<string, string>()
  #count = 0

  async followEntries({ client, signal, run }: CallerContext): Promise<void> {
    const entries = this.#entries
    entries.clear()

    const onStartOver = () => run.count('watch started over')
    for await (const changes of ledgerOf(client).watch.entries(undefined, { signal, onStartOver })) {
      const previousSize = entries.size
      for (const { key, after } of changes) {
        entries.set(key, after ?? assert.fail(`The watch has deleted ${key}`))
      }

      // Entries are numbered from 1, so the last number equals the size unless there is a gap.
      const { size } = entries
      const endsAtSize = (size === 0 || entries.has(`${size}`)) && !entries.has(`${size + 1}`)
      assert.ok(size >= previousSize && endsAtSize, 'The watch has a gap')
    }
  }

  async followCount({ client, signal }: CallerContext): Promise<void> {
    for await (const count of ledgerOf(client).watch.count(undefined, { signal })) {
      assert.ok(count >= this.#count, `The watch has gone back from ${this.#count} to ${count}`)
      this.#count = count
    }
  }

  haveReached(count: number): boolean {
    return this.#entries.size >= count && this.#count >= count
  }

  /**
   * A watch must leave a node whose Corosync daemon hangs, even though that node still sends heartbeats.
   * During such a fault, this checks that both watches reach `count` in time.
   */
  scheduleFailoverCheck(count: number, { faults, isHarsh, cluster }: SimulatedRun): void {
    const fault = faults.at(-1)
    if (isHarsh || fault?.name !== 'daemon-pause') return

    const hangDetectionMs = Math.max(15_000, 3 * cluster.failureDetectionMs)
    setTimeout(() => {
      const isFaultOver = fault.untilMs !== null
      assert.ok(isFaultOver || this.haveReached(count), 'A watch stays stale')
    }, hangDetectionMs + watchFailoverMs)
  }

  checkEntries(expected: ReadonlyMap<string, string>): void {
    for (const [key, id] of expected) {
      assert.equal(this.#entries.get(key), id, `The watch has another entry ${key}`)
    }
  }
}

function ledgerOf(client: Connection<Simulated>) {
  return client.part('ledger')
}

/** Reads all entries from the first result of a new watch, since the ledger has no query for them. */
async function readEntries({ watch }: Ledger): Promise<Map<string, string>> {
  for await (const rows of watch.entries()) {
    return new Map(rows.map(({ key, after }) => [key, `${after}`]))
  }
  throw new ServiceError('unavailable', 'The watch has ended')
}

async function addRepeatedlyWithOneKey({ submit }: Ledger, id: string): Promise<void> {
  const send = () => submit.addPolitely(id, { idempotencyKey: id })
  const concurrentResults = await Promise.all([send(), send()])
  const laterResult = await send()

  const distinctResults = new Set([...concurrentResults, laterResult])
  assert.equal(distinctResults.size, 1, 'Calls with one key have different results')
}

/** Sends cheap commands, except during a burst, which costs each replica 15 s of CPU time in total. */
async function consumeCpu({ client, random, run }: CallerContext): Promise<void> {
  const { compute, skip } = ledgerOf(client).submit
  const isBurst = run.faults.at(-1)?.name === 'burst'
  if (!isBurst) return random.oneIn(2) ? compute(0) : skip()

  // The burst starts with cheap commands, which must not mislead the node about the cost of the rest.
  await Promise.all([skip(), skip()])
  await compute(100)
}

async function suspendBetweenCommands({ client, run }: CallerContext): Promise<void> {
  const { submit } = ledgerOf(client)
  const { cluster } = run
  const { current, root } = cluster.clock

  await submit.give()
  await cluster.clock.call(root, () => cluster.suspend(current, suspensionMs))
  await submit.give()
}

/** Asserts that a call fails with `code`. `mustBeUnapplied` is evaluated at the time of the failure. */
function assertFails(
  call: Promise<unknown>,
  code: string,
  { mustBeUnapplied }: { readonly mustBeUnapplied: () => boolean },
): Promise<unknown> {
  return call.then(
    () => assert.fail(`A call has succeeded instead of failing with '${code}'`),
    (error) => {
      if (error?.code !== code) throw error
      assert.ok(error.outcome === 'unapplied' || !mustBeUnapplied(), `'${code}' has an unknown outcome`)
    },
  )
}
