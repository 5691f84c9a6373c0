// Tests effects under random faults: partitions, processes that are paused, killed or closed, and clocks that
// leap or differ in speed. Meanwhile, replicas get and lose labels.
//
// Each step of a handler checks that no other process may perform the same effect. It also checks that this
// node can get all labels that the effect needs. At the end, `done` must have been called exactly once for
// each effect.
//
// A failure names its seed, and QUORATE_SEED=N repeats only that run.

import { isDeepStrictEqual } from 'node:util'
import {
  defineMachine,
  type EffectAttempt,
  type EffectOutcome,
  openReplica,
  type Replica,
} from '@quorate/core'
import { suite } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { Random } from '../simulate/world/random.ts'
import { VirtualCluster, type VirtualPorts } from './cluster.ts'
import type { VirtualProcess } from './process.ts'

const test = suite('effects under random faults')

const runs = process.env['QUORATE_TEST_ALL'] === '1' ? 200 : 6
const onlySeed = process.env['QUORATE_SEED']

/** Labels that the effects need. The replica of node 1 never has any. */
const jobLabels: Readonly<Record<string, readonly string[]>> = {
  'job 0': ['a'],
  'job 1': ['a', 'b'],
  'job 2': ['b'],
}
const nodeLabels: Readonly<Record<number, readonly string[]>> = { 1: [], 2: ['a'], 3: ['a', 'b'] }

const machine = defineMachine({
  name: 'jobs',
  version: 1,
  initial: () => ({ started: {} as Record<string, number>, ended: {} as Record<string, string[]> }),
  effects: {
    work: {
      timeoutMs: 50_000,
      retry: { attempts: 2, backoffMs: 500 },
      labels: (key: string) => jobLabels[key] ?? [],
      done(state, key: string, outcome: EffectOutcome) {
        state.ended[key] = [...(state.ended[key] ?? []), outcome.status]
      },
    },
  },
  reducers: {
    start(state, key: string, { start }) {
      if (start(key, 'work', key)) state.started[key] = (state.started[key] ?? 0) + 1
    },
    stop: (_state, key: string, { stop }) => stop(key),
  },
})

type Jobs = Replica<typeof machine>

interface StartedAttempt {
  readonly process: VirtualProcess
  readonly key: string
  readonly attempt: EffectAttempt
}

const nodes = [1, 2, 3]

/** The longest leap of a clock that a group accepts (docs/protocol, R11.9). */
const leapMsMax = 5000

/** Minimum time in ms between two leaps. A worker allows for only one leap during a lease (R14.4). */
const leapEveryMs = 30_000

class Run {
  readonly #random: Random
  readonly #running = new Set<StartedAttempt>()

  /** Highest fencing token that was used so far, by effect key. */
  readonly #tokens = new Map<string, number>()

  readonly problems: string[] = []
  #leaptAtMs = 0

  /** Number of attempts that were aborted because their process had lost the lease. */
  lost = 0

  constructor(seed: number) {
    this.#random = new Random(seed)
  }

  async play(): Promise<Readonly<Record<string, readonly string[]>>> {
    const start = (ports: VirtualPorts, process: VirtualProcess) => this.#start(ports, process)
    const cluster = await VirtualCluster.start({ nodes, start, seed: this.#random.bits32(), driftMax: 0.01 })

    for (let round = 0; round < 40 && this.problems.length === 0; round++) {
      for (const [nodeid, replica] of cluster.services) {
        this.#submit(replica)
        if (this.#random.oneIn(4)) {
          replica.setLabels(nodeLabels[nodeid]?.filter(() => this.#random.oneIn(2)) ?? [])
        }
      }

      cluster.disturb()
      this.#leap(cluster)

      // Some faults last longer than a lease.
      await cluster.clock.advance(this.#random.below(this.#random.oneIn(4) ? 25_000 : 2000))
    }

    await cluster.repair()
    for (const [nodeid, replica] of cluster.services) replica.setLabels(nodeLabels[nodeid] ?? [])
    const replicas = [...cluster.services.values()]
    for (let seconds = 0; seconds < 600 && !isAtRest(replicas); seconds += 10) {
      await cluster.clock.advance(10_000)
    }

    const [first, ...others] = replicas.map(({ state }) => state)
    for (const state of others) equal(state, first, 'all replicas have the same state')

    const { started = {}, ended = {} } = first ?? {}
    for (const [key, count] of Object.entries(started)) {
      if (ended[key]?.length !== count) {
        this.problems.push(`${key} was started ${count} times, but its outcomes are: ${ended[key]}`)
      }
    }

    await cluster.close()
    return ended
  }

  #leap(cluster: VirtualCluster<Jobs>): void {
    const nowMs = cluster.clock.monotonicMs()
    if (nowMs < this.#leaptAtMs + leapEveryMs) return
    cluster.leapClock(this.#random.pick(nodes), this.#random.below(leapMsMax))
    this.#leaptAtMs = nowMs
  }

  async #start(ports: VirtualPorts, process: VirtualProcess): Promise<Jobs> {
    const replica = await openReplica({ ...ports, machine, group: 'jobs', voters: nodes })
    replica.perform({ work: (key, attempt) => this.#work({ process, key, attempt }) }, { concurrency: 8 })
    return replica
  }

  #submit(replica: Jobs): void {
    const name = this.#random.oneIn(20) ? 'stop' : 'start'
    replica.submit[name](`job ${this.#random.below(8)}`).catch(() => {})
  }

  /** Works in steps. Checks before each step whether it may continue, as a careful handler does. */
  async #work(started: StartedAttempt): Promise<string> {
    const { process, key, attempt } = started
    this.#running.add(started)

    try {
      for (let steps = this.#random.below(30); steps > 0; steps--) {
        attempt.signal.throwIfAborted()
        this.#checkAlone(started)
        await new Promise<void>((resolve) => {
          process.setTimer(this.#random.below(2000), resolve)
        })
        if (this.#random.oneIn(40)) throw new Error('a failure')
      }
      return key
    } catch (error) {
      if (/lease has expired/.test(String(error))) this.lost += 1
      throw error
    } finally {
      this.#running.delete(started)
    }
  }

  #checkAlone(started: StartedAttempt): void {
    const { process, key, attempt } = started
    if (jobLabels[key]?.some((label) => !nodeLabels[process.nodeid]?.includes(label))) {
      this.problems.push(`${key}: node ${process.nodeid} lacks a label`)
    }

    const highest = this.#tokens.get(key) ?? 0
    if (attempt.token < highest) this.problems.push(`${key}: token ${attempt.token} follows ${highest}`)
    this.#tokens.set(key, attempt.token)

    for (const other of this.#running) {
      if (
        other !== started &&
        other.key === key &&
        other.process.isRunning &&
        !other.attempt.signal.aborted
      ) {
        this.problems.push(`${key}: the tokens ${attempt.token} and ${other.attempt.token} are valid at once`)
      }
    }
  }
}

/** Returns whether all replicas have the same state, and no effect is left in it. */
function isAtRest(replicas: readonly Jobs[]): boolean {
  const [first, ...others] = replicas.map(({ state }) => state)
  if (first === undefined || !others.every((state) => isDeepStrictEqual(state, first))) return false
  return Object.entries(first.started).every(([key, count]) => first.ended[key]?.length === count)
}

test('no two processes may perform an effect at the same time, and each effect completes exactly once', async () => {
  const seeds = onlySeed === undefined ? Array.from({ length: runs }, (_, seed) => seed) : [Number(onlySeed)]
  const seen = new Set<string>()
  let lost = 0

  for (const seed of seeds) {
    const run = new Run(seed)
    const ended = await run.play()

    equal(run.problems, [], `Seed ${seed}`)

    for (const status of Object.values(ended).flat()) seen.add(status)
    lost += run.lost
  }

  if (onlySeed !== undefined) return

  ok(lost >= runs, `only ${lost} attempts lost their lease`)
  for (const status of ['done', 'failed', 'stopped']) {
    ok(seen.has(status), `${status} is missing in ${[...seen]}`)
  }
})

test.run()
