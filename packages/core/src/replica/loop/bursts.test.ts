// Bursts of costly work (R7.8). The machine's functions advance a fake stopwatch, so no test depends on the
// host's speed.

import { mock } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assertNoticed } from '../../../seeded-faults/assert-noticed.ts'
import { importFaulty } from '../../../seeded-faults/faulty-copy.ts'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { MemoryDisk } from '../../in-process/memory-storage.ts'
import { defineMachine } from '../../machine/define/define-machine.ts'
import { HashedMap } from '../../machine/state/hashed-map.ts'
import { EntryHash } from '../../machine/tables/entry-hash.ts'
import { Table } from '../../machine/tables/table.ts'
import { failureOf } from '../cluster.test-support.ts'
import { systemClock } from '../open/clock.ts'
import { openReplica } from '../open/open-replica.ts'
import type { ReplicaOptions } from '../open/options.ts'
import type { Replica } from '../replica.ts'

let workMs = 0
const clock = { ...systemClock, stopwatchMs: () => workMs }
const count = 200

/** Cost of each function call in a burst, on the fake stopwatch. */
const callCostMs = 25

const initial = () => ({ done: 0, rows: new Table<number>() })

function work(state: ReturnType<typeof initial>, costMs: number): number {
  workMs += costMs
  state.rows.set(`${state.done}`, costMs)
  return ++state.done
}

const machine = defineMachine({
  name: 'costly',
  version: 1,
  initial,
  timers: { fire: work },
  effects: { job: { done: (state, costMs: number) => void work(state, costMs) } },
  reducers: {
    work(state, costMs: number, ctx) {
      ctx.schedule(`later ${state.done}`, { afterMs: 1e9 }, 'fire', 0)
      ctx.start(`waiting ${state.done}`, 'job', 0)
      return work(state, costMs)
    },
    reject(state, costMs: number, ctx) {
      work(state, costMs)
      throw ctx.rejection('no')
    },
    schedule(_, costMs: number, ctx) {
      for (let key = 0; key < count; key++) ctx.schedule(`${key}`, { afterMs: 0 }, 'fire', costMs)
    },
    stopEffects(_, costMs: number, ctx) {
      for (let key = 0; key < count; key++) {
        ctx.start(`${key}`, 'job', costMs)
        ctx.stop(`${key}`)
      }
    },
  },
})

type CostlyReplica = Replica<typeof machine>

async function open(options: Partial<ReplicaOptions<typeof machine>> = {}, opener = openReplica) {
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  const timeouts = { noQuorumMs: 120_000 }
  const replica = await opener({
    machine,
    group: 'costly',
    transport,
    voters: [1],
    clock,
    timeouts,
    ...options,
  })

  await replica.ready()
  return replica
}

const times = <T>(call: () => T): T[] => Array.from({ length: count }, call)
const burst = (replica: CostlyReplica) => Promise.all(times(() => replica.submit.work(callCostMs)))

/** Checks that `act` never blocks the event loop for long. Calls `onTurn` on each turn. */
async function assertResponsive<T>(act: () => Promise<T>, onTurn = (): void => {}): Promise<T> {
  const startMs = workMs
  let isDone = false
  const result = act().finally(() => {
    isDone = true
  })
  let longestMs = 0

  for (let lastMs = startMs; !isDone; lastMs = workMs) {
    await turn()
    longestMs = Math.max(longestMs, workMs - lastMs)
    onTurn()
  }

  assert.ok(workMs - startMs >= count * callCostMs, 'the work was done')
  assert.ok(longestMs <= 300, `one turn took ${longestMs} ms`)

  return result
}

test("onApplied reports the duration of the command's reducer, and is not called for a duplicate", async () => {
  await using replica = await open()
  const costsMs: number[] = []
  const submit = (key: string) =>
    replica.with({ idempotency: { client: 'ann', key }, onApplied: (ms) => costsMs.push(ms) }).submit

  await Promise.allSettled([
    submit('a').work(7),
    submit('a').work(7),
    submit('b').reject(3),
    submit('c').work(300),
  ])

  assert.equal(costsMs, [7, 3, 300])
})

const bursts: Record<string, (replica: CostlyReplica) => Promise<unknown>> = {
  'commands in one entry': burst,
  'commands in many entries'(replica) {
    replica.admin.tune({ limits: { batchCommandsMax: 1, proposalsInFlightMax: count } })
    return burst(replica)
  },
  'rejections, which repeat the commands before them': (replica) =>
    Promise.allSettled([burst(replica), ...times(() => replica.submit.reject(callCostMs))]),
  timers: (replica) => replica.submit.schedule(callCostMs),
  'ended effects': (replica) => replica.submit.stopEffects(callCostMs),
}

for (const [name, start] of Object.entries(bursts)) {
  test(`the event loop stays responsive, and readers see only whole entries, during a burst of ${name}`, async () => {
    const network = new MemoryNetwork({ nodes: [1, 2] })
    const disk = new MemoryDisk()

    // A snapshot would leave the restart below nothing to replay.
    const limits = { logBytesMax: 2 ** 40 }
    await using replica = await open({ transport: network.node(1), storage: disk.open(), limits })

    const seen = new Map<number, unknown>()
    const checkConsistency = (): void => {
      const { state, status } = replica
      const pending = [...replica.admin.timers(), ...replica.admin.effects()].length
      const view = [state.done, state.rows.size, pending, replica.admin.inspect(0).digest]

      // Nothing that a reader can see may change while the applied index stays the same.
      assert.equal(view, seen.get(status.applied) ?? view)
      seen.set(status.applied, view)
    }

    checkConsistency()
    const finished = waitUntil(() => replica.state.done === count, 'the end of the burst')
    await assertResponsive(() => Promise.all([start(replica), finished]), checkConsistency)

    // The same work must not block a replica that catches up, or one that replays its log.
    await using joiner = await assertResponsive(() => open({ transport: network.node(2), role: 'learner' }))
    assert.is(joiner.state.done, count)

    await replica.close()
    await using restarted = await assertResponsive(() => open({ storage: disk.open() }))
    assert.is(restarted.state.done, count)
  })
}

test("… which fails with the seeded fault 'no-pauses'", async () => {
  await using replica = await open(
    {},
    (await importFaulty('no-pauses', 'replica/open/open-replica.ts')).openReplica,
  )
  await assertNoticed('no-pauses', () => assertResponsive(() => burst(replica)))
})

/** Starts a burst, and returns in its first pause. */
async function pause(replica: CostlyReplica): Promise<{ readonly results: Promise<number[]> }> {
  const startMs = workMs
  const results = burst(replica)
  while (workMs === startMs) await turn()
  return { results }
}

test('a linearizable read waits for the paused entry, and the history has each command once', async () => {
  await using replica = await open({ history: {} })

  const { results } = await pause(replica)
  assert.is(replica.state.done, 0)
  assert.is(await replica.read(({ done }) => done), count)
  assert.is((await results).at(-1), count)

  const records = [...replica.history.entries()].flatMap((entry) => entry.records)
  assert.is(records.filter(({ name }) => name === 'work').length, count)
})

test('a pause does not index or hash the pending timers and effects again', async () => {
  await using replica = await open()
  // `inspect` takes a digest, so everything from this first burst is hashed before the spies start.
  await burst(replica)
  replica.admin.inspect(0)

  const spies = [mock.method(HashedMap.prototype, 'put'), mock.method(EntryHash.prototype, 'add')]
  const { results } = await pause(replica)
  replica.admin.inspect(0)
  const calls = spies.map((spy) => spy.mock.callCount())
  mock.reset()
  await results

  assert.ok(Math.max(...calls) < count, `${calls} calls`)
})

test('a command that is withdrawn during a pause is never applied', async () => {
  await using replica = await open()
  const { results } = await pause(replica)
  const controller = new AbortController()
  const abortable = replica.with({ signal: controller.signal })
  const withdrawn = times(() => failureOf(abortable.submit.work(0)))

  await turn()
  await turn()
  controller.abort()
  assert.equal(new Set(await Promise.all(withdrawn)), new Set(['Aborted unapplied']))

  await results
  assert.is(await replica.submit.work(0), count + 1)
})

test('a replica that is closed during a pause stops working, and applies the entry at its next start', async () => {
  const disk = new MemoryDisk()
  const replica = await open({ storage: disk.open() })
  const failure = failureOf((await pause(replica)).results)

  await replica.close()
  assert.is(await failure, 'Closed unknown')

  await using restarted = await open({ storage: disk.open() })
  assert.equal([replica.state.rows.size, restarted.state.rows.size], [0, count])
})

test('a group loses nothing if its network splits and heals during a burst', async () => {
  const voters = [1, 2, 3]
  const network = new MemoryNetwork({ nodes: voters })
  const replicas = await Promise.all(voters.map((id) => open({ transport: network.node(id), voters })))
  const { results } = await pause(replicas[0] as CostlyReplica)

  network.partition([[1], [2, 3]])
  const laterResults = replicas.map(burst)
  await laterResults[1]
  network.heal()

  // Every command of the four bursts has a distinct result.
  assert.is(new Set((await Promise.all([results, ...laterResults])).flat()).size, 4 * count)
  for (const replica of replicas) assert.is(await replica.read(({ done }) => done), 4 * count)
  assert.ok(replicas.every(({ status }) => status.divergences === 0))

  await Promise.all(replicas.map((replica) => replica.close()))
})

test('each slow function is reported once by its name, and a burst of fast ones is not', async () => {
  await using replica = await open()
  const reported: unknown[] = []
  replica.on('warning', (warning) => {
    if (warning.notice === 'slow-function') reported.push([warning.phase, warning.name, warning.durationMs])
  })

  const { submit } = replica
  await burst(replica)
  await Promise.allSettled([submit.work(41_000), submit.reject(2000), submit.stopEffects(3000)])
  await submit.schedule(4000)
  await waitUntil(() => replica.state.done === 3 * count + 1, 'the timers')

  assert.equal(reported, [
    ['commands', 'work', 41_000],
    ['commands', 'reject', 2000],
    ['effects', 'job', 3000],
    ['timers', 'fire', 4000],
  ])
})

test.run()
