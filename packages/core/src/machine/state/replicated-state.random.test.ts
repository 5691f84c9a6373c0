// Applies random logs to a replicated state, to a copy that pauses and is sometimes restored, and to a naive
// model. All three must agree after each entry. A failure names its seed, and QUORATE_SEED=N repeats only
// that run.

import { isSample } from '@quorate/test-support/sample'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { digestOf } from '../../digest.ts'
import { Rejection } from '../../errors.ts'
import type { EntryBody } from '../../model/entry.ts'
import type { Incarnation } from '../../model/identity.ts'
import { choiceFrom } from '../../seeded-random.test-support.ts'
import { defineMachine } from '../define/define-machine.ts'
import type { StateOf } from '../define/machine.ts'
import type { Context } from '../define/reducer-context.ts'
import { commands, incarnation, process, type Submitted, tick, view } from '../machine.test-support.ts'
import { Pacer } from '../run/pacer.ts'
import type { CommandOutcome } from '../run/responses.ts'
import {
  Bug,
  type NaiveCommand,
  NaiveRejection,
  type NaiveSchedule,
  NaiveState,
} from './naive-state.test-support.ts'
import { ReplicatedState } from './replicated-state.ts'

const allRuns = globalThis.process.env['QUORATE_TEST_ALL'] === '1' ? 500 : 100
const runs = isSample ? 10 : allRuns
const entriesPerRun = 40
const sessionTimeoutMs = 60
const onlySeed = globalThis.process.env['QUORATE_SEED']

interface Box {
  n: number
  tags: string[]
}

interface State {
  total: number
  boxes: { [key: string]: Box }
  order: Map<string, number>
}

const initial = (): State => ({ total: 0, boxes: {}, order: new Map() })
const limit = 40

type Input = { readonly key: string; readonly by: number; readonly box: Box; readonly atMs: number }

/** The machine's reducers, which the naive model also uses. Some reject after they have changed the state. */
function sharedReducers(reject: (code: string) => never): { readonly [name: string]: NaiveCommand<State> } {
  return {
    add(state, input) {
      const { by } = input as Input
      state.total += by
      if (state.total > limit) reject('too much')
      return state.total
    },
    put(state, input) {
      const { key, box } = input as Input
      state.boxes[key] = box
      state.order.set(key, (state.order.get(key) ?? 0) + 1)
      return box
    },
    grow(state, input) {
      const { key, by } = input as Input
      for (const box of Object.values(state.boxes)) box.n += by
      const box = state.boxes[key]
      if (box === undefined) return reject(`no ${key}`)

      box.tags.push(`${by}`)
      if (box.tags.length > 4) reject('full')
      return state.boxes
    },
    drop(state, input) {
      const { key } = input as Input
      state.order.delete(key)
      return delete state.boxes[key] && Object.keys(state.boxes)
    },
    later(state, input, schedule) {
      const { key, atMs } = input as Input
      state.total -= 1
      schedule(key, atMs, [key === 'a' ? 'later' : 'grow', { ...(input as Input), atMs: atMs + 30 }])
      schedule('b', atMs % 3 === 0 ? null : atMs, ['add', input])
      if (atMs % 5 === 0) reject('never')
      return null
    },
    crash(state, input, schedule) {
      const { key, atMs } = input as Input
      state.total = -1
      delete state.boxes[key]
      schedule(key, atMs, ['add', input])
      throw new Bug()
    },
  }
}

const reject = (code: string): never => {
  throw new Rejection(code)
}
const naiveReject = (code: string): never => {
  throw new NaiveRejection(code)
}

const reducers = Object.fromEntries(
  Object.entries(sharedReducers(reject)).map(([name, reduce]) => [
    name,
    (state: State, input: unknown, ctx: Context) => reduce(state, input, adaptSchedule(ctx)),
  ]),
)

const machine = defineMachine({
  name: 'random',
  version: 1,
  initial,
  timers: reducers,
  reducers,
  limits: { sessionTimeoutMs },
})

function adaptSchedule(ctx: Context): NaiveSchedule {
  return (key, atMs, sent) => {
    if (atMs === null || sent === undefined) ctx.cancel(key)
    else ctx.schedule(key, { afterMs: atMs - ctx.now }, sent[0], sent[1])
  }
}

/** Generates log entries as they could occur in a cluster. */
class RandomLog {
  readonly #choose: (count: number) => number

  /** Highest command number that each process has used. */
  readonly #lastNumbers = new Map<number, number>()

  #timeMs = 100

  constructor(choose: (count: number) => number) {
    this.#choose = choose
  }

  next(sessions: readonly { origin: Incarnation; index: number }[]): [EntryBody, readonly Submitted[]] {
    this.#timeMs += this.#choose(20) - 4
    const kind = this.#choose(8)
    if (kind === 0 || sessions.length === 0) return [this.#view(), []]
    if (kind === 1) return [tick(this.#timeMs), []]

    const session = sessions[this.#choose(sessions.length)] as { origin: Incarnation; index: number }
    return this.#commands(session.origin, session.index - (this.#choose(12) === 0 ? 1 : 0))
  }

  /** A view of nodes 1 to 3, in which each may be missing, or may have restarted. */
  #view(): EntryBody {
    const members = [1, 2, 3]
      .filter(() => this.#choose(3) > 0)
      .map((node) => process(node, node + 10 * this.#choose(2)))
    const silent = members.filter(() => this.#choose(4) === 0)
    const participants = members.filter((member) => !silent.includes(member))
    return view({ participants, bystanders: silent, timeMs: this.#timeMs })
  }

  /** Commands with the next numbers. Some entries repeat a number, leave a gap, or confirm responses. */
  #commands(origin: Incarnation, session: number): [EntryBody, readonly Submitted[]] {
    const sent = Array.from({ length: 1 + this.#choose(9) }, () => this.#command())
    const last = this.#lastNumbers.get(origin) ?? 0
    const first = Math.max(1, last + 1 - this.#choose(3) + (this.#choose(10) === 0 ? 1 : 0))
    const lowest = this.#choose(4) === 0 ? Math.max(1, last - this.#choose(4)) : 1

    this.#lastNumbers.set(origin, Math.max(last, first + sent.length - 1))
    return [commands(sent, { origin, session, first, lowest, timeMs: this.#timeMs }), sent]
  }

  #command(): Submitted {
    const name = ['add', 'add', 'put', 'put', 'grow', 'grow', 'drop', 'later', 'crash'][
      this.#choose(9)
    ] as string
    const box = { n: this.#choose(5), tags: [] }
    const key = 'abc'[this.#choose(3)] as string
    return [name, { key, by: 1 + this.#choose(5), box, atMs: this.#timeMs + this.#choose(40) }]
  }
}

function describe(outcome: CommandOutcome): string {
  const { number, type } = outcome
  if (type === 'result') return `${number} result ${JSON.stringify(outcome.result)}`
  return type === 'rejected' ? `${number} rejected ${outcome.rejection.code}` : `${number} ${type}`
}

const outcomeCounts = new Map<string, number>()

function countOutcomes(events: readonly string[]): void {
  for (const event of events) {
    const kind = event.split(' ')[1] as string
    outcomeCounts.set(kind, (outcomeCounts.get(kind) ?? 0) + 1)
  }
}

function play(seed: number): void {
  const choose = choiceFrom(seed)
  const log = new RandomLog(choose)
  const replicated = new ReplicatedState(machine)
  let follower = new ReplicatedState(machine)
  const naive = new NaiveState(initial(), sharedReducers(naiveReject), sessionTimeoutMs)

  for (let index = 1; index <= entriesPerRun; index++) {
    const [body, sent] = log.next(naive.sessions)
    const own = body.type === 'commands' ? body.origin : incarnation(1)
    const outcomes = replicated.apply(index, body, own).outcomes.map(describe)
    applyWithPauses(follower, body, () => choose(200))

    const label = `seed ${seed}, entry ${index}`
    assert.equal(outcomes, naive.apply(index, body, sent), label)
    assert.equal(replicated.state, naive.state, label)
    assertSameTimersAndSessions(replicated, naive, label)
    assert.is(follower.digest(), replicated.digest(), label)

    if (choose(10) === 0) follower = cloneViaSnapshot(follower)
    countOutcomes(outcomes)
  }
}

/** Checks that each pause shows the state before the entry (R7.8). */
function applyWithPauses(replicated: ReplicatedState, body: EntryBody, drawCostMs: () => number): void {
  const observe = () => [replicated.digest(), digestOf(replicated.snapshot()), replicated.nextTimerMs]
  const before = observe()
  let workMs = 0
  const pacer = new Pacer(() => (workMs += drawCostMs()))

  // No process has incarnation 99, so none of the commands are this replica's own.
  for (const _ of replicated.applyInSteps(replicated.index + 1, body, incarnation(99), pacer)) {
    assert.equal(observe(), before)
    countOutcomes(['entry paused'])
    pacer.startSlice()
  }
}

function assertSameTimersAndSessions(
  replicated: ReplicatedState,
  naive: NaiveState<State>,
  label: string,
): void {
  const timersMs = naive.timers.map(({ atMs }) => atMs)

  assert.is(replicated.nextTimerMs, timersMs.length === 0 ? null : Math.min(...timersMs), label)
  assert.is(replicated.timeMs, naive.timeMs, label)

  // The incarnations that `RandomLog` uses for nodes 1 to 3.
  for (const life of [1, 2, 3, 11, 12, 13]) {
    const session = naive.sessions.find(({ origin }) => origin === life)
    assert.is(replicated.session(incarnation(life)), session?.index ?? 0, label)
  }
}

function cloneViaSnapshot(replicated: ReplicatedState): ReplicatedState<StateOf<typeof machine>> {
  const clone = new ReplicatedState(machine)
  clone.restore(replicated.snapshot())
  return clone
}

test('random logs lead to the same states and outcomes on replicas and in a naive model', () => {
  const seeds = onlySeed === undefined ? Array.from({ length: runs }, (_, seed) => seed) : [Number(onlySeed)]
  for (const seed of seeds) play(seed)
})

test('the random logs contained every kind of outcome', () => {
  if (onlySeed !== undefined) return

  for (const kind of ['result', 'rejected', 'failed', 'expired', 'passed-over', 'ignored', 'paused']) {
    assert.ok((outcomeCounts.get(kind) ?? 0) > runs / 5, `${kind}: ${outcomeCounts.get(kind)}`)
  }
})

test.run()
