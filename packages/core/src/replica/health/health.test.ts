// Tests the table of conditions on made-up statuses. availability.test.ts has real replicas.

import { test } from 'uvu'
import { equal, is, match, not } from 'uvu/assert'
import { QuorateError } from '../../errors.ts'
import { IdleClock } from '../open/clock.test-support.ts'
import { Health } from './health.ts'

const healthy = {
  availability: 'serving',
  self: { nodeid: 1 },
  voters: { policy: 'majority', nodeids: [1] },
  members: [{ nodeid: 1, pid: 1 }],
  ended: null,
  obstacle: null,
  conflict: null,
  catchingUp: null,
  applied: 100,
  stored: { waitingMs: 0, writeMs: 1 },
  divergences: 0,
  statesDiffer: false,
  hasWrongClock: false,
  hasDisputedClock: false,
  slowConsumers: [],
  unreadableMembers: [],
  versions: { machine: 1 },
  memory: { bytes: 0, bytesMax: 1e9, idempotencyPools: {} },
  timers: { lateMs: 0, postponed: 0 },
}

class ManualClock extends IdleClock {
  skip(durationMs: number): void {
    this.nowMs += durationMs
  }
}

function start() {
  const clock = new ManualClock()
  const world = { changes: {} as object, unhandled: [] as { name: string; open: number }[] }
  const events: string[] = []
  const status = () => ({ ...healthy, ...world.changes }) as never
  const health = new Health({
    clock,
    status,
    version: () => 1,
    unhandledEffects: () => world.unhandled,
    onChange: ({ problem, isResolved }) => events.push(`${isResolved ? '-' : '+'}${problem.code}`),
  })

  const problems = (changes: object = world.changes, cli?: string) => {
    world.changes = changes
    return health.findProblems(status(), cli)
  }
  const codes = (changes?: object) => problems(changes).map(({ code }) => code)
  const warn = (warning: object) => health.published('warning', warning as never)
  return { clock, world, events, health, problems, codes, warn }
}

const conflict = { reason: 'strangers', nodeids: [2], data: 'both' }
const memory = (bytes: number) => ({ memory: { ...healthy.memory, bytes } })

const cases: [string, object, string[]][] = [
  ['a healthy replica', {}, []],
  ['no storage', { stored: null }, []],
  ['a write that waits for 5 s', { stored: { waitingMs: 5000, writeMs: 1 } }, []],
  ['a write that waits longer', { stored: { waitingMs: 5001, writeMs: 600 } }, ['slow-disk']],
  ['slow writes', { stored: { waitingMs: 0, writeMs: 600 } }, ['slow-disk']],
  ['a hanging consumer', { slowConsumers: [{ pid: 7, name: 'x', queued: 5_000 }] }, ['slow-consumer']],
  ['a replaced state', { divergences: 1 }, ['diverged']],
  ['a wrong clock', { hasWrongClock: true }, ['wrong-clock']],
  ['a disputed clock', { hasDisputedClock: true }, ['clocks-disagree']],
  ['an outage after a divergence', { divergences: 1, availability: 'blocked' }, ['no-quorum', 'diverged']],
  ['a round within its grace period', { availability: 'agreeing' }, []],
  ['a conflict while serving', { conflict }, ['strangers']],
  ['a conflict while blocked', { conflict, availability: 'blocked' }, ['strangers']],
  ['a dead daemon', { availability: 'down', members: [] }, ['corosync-down']],
  ['a missing voter', { voters: { nodeids: [1, 2] } }, ['silent']],
  [
    'a failed disk',
    {
      availability: 'stopped',
      stored: { waitingMs: 5001, writeMs: 1 },
      ended: new QuorateError('StorageFailed', 'Disk full'),
    },
    ['StorageFailed'],
  ],
  ['69 % of the memory', memory(0.69e9), []],
  ['70 % of the memory', memory(0.7e9), ['memory-nearly-full']],
  ['all of the memory', memory(1e9), ['memory-full']],
  ['a full pool', { memory: { ...healthy.memory, idempotencyPools: { users: 1e9 } } }, ['idempotency-full']],
  ['postponed timers', { timers: { lateMs: 0, postponed: 2 } }, ['timers-postponed']],
]

for (const [name, changes, expected] of cases) {
  test(`${name}: ${expected.join(', ') || 'no problem'}`, () => equal(start().codes(changes), expected))
}

test('a hint names calls for an application, and commands for an operator', () => {
  const { problems } = start()
  const blocked = { availability: 'blocked', obstacle: { reason: 'no-quorum', missing: [2, 3] } }

  match(problems(blocked)[0]?.hint ?? '', 'call recover(storage)')
  match(problems(blocked, 'shop')[0]?.hint ?? '', 'run `shop recover`')
})

test('a failed function is a problem for an hour, and its error is not quoted', () => {
  const { clock, codes, problems, warn } = start()

  warn({ notice: 'machine-failed', phase: 'timers', name: 'ring', index: 5, error: 'secret', text: 'secret' })
  clock.skip(3_599_999)

  equal(codes(), ['machine-failed'])
  not.match(JSON.stringify(problems()), 'secret')
  clock.skip(1)
  equal(codes(), [])
})

test('a process is slow if most of its checks are late, and its disk is then not blamed', () => {
  const codesAfter = (delaysMs: readonly number[], writeMs: number): string[] => {
    const { clock, health, codes } = start()
    health.startChecks()
    for (const delayMs of delaysMs) {
      clock.skip(1_000 + delayMs)
      clock.advance()
    }
    return codes({ stored: { writeMs, waitingMs: 0 } })
  }

  equal(codesAfter([60_000, 1, 1], 5), [])
  equal(codesAfter([60_000, 1, 1], 600), ['slow-disk'])
  equal(codesAfter([900, 300, 1, 4000, 700, 900], 600), ['slow-process'])
})

test('timers that are only briefly late are not a problem', () => {
  const { clock, codes } = start()

  const counts = [9_000, 9_000, 0, 2_000, 2_000, 2_000, 1_999].map((lateMs, applied) => {
    clock.skip(1_000)
    return codes({ applied: applied + 1, timers: { lateMs, postponed: 0 } }).length
  })

  // Timers must be at least 2 s late for 2 s, which is true only at the sixth check.
  equal(counts, [0, 0, 0, 0, 0, 1, 0])
})

test('timers are not blamed while the group applies nothing, or just after it has resumed', () => {
  const { clock, codes } = start()

  const counts = [1, 1, 1, 1, 1, 1, 1, 2, 3, 4].map((applied, second) => {
    clock.skip(1_000)
    return codes({ applied, timers: { lateMs: 1_000 * (second + 1), postponed: 0 } }).length
  })

  equal(counts, [0, 0, 0, 0, 0, 0, 0, 0, 0, 1])
})

test('each effect is a problem once it has had no handler for two minutes', () => {
  const { clock, world, problems } = start()
  const countAfter = (minutes: number, ...names: string[]): number => {
    clock.skip(minutes * 60_000)
    world.unhandled = names.map((name) => ({ name, open: 1 }))
    return problems().length
  }

  equal([countAfter(10, 'send'), countAfter(1, 'send', 'print'), countAfter(1, 'send', 'print')], [0, 0, 1])
  equal([countAfter(1, 'send', 'print'), countAfter(0), countAfter(10, 'send')], [2, 0, 0])
})

test('an event marks the start and the end of a problem, but not a change of its wording', () => {
  const { clock, world, events, health } = start()
  health.subscribed('problem')

  for (const bytes of [0, 0.7e9, 0.75e9, 1e9, 0]) {
    world.changes = memory(bytes)
    clock.advance()
  }

  equal(events, ['+memory-nearly-full', '-memory-nearly-full', '+memory-full', '-memory-full'])
})

test('an added condition is sorted by its severity, until it is removed', () => {
  const { health, codes } = start()
  const find = () => ({ message: 'It burns', hint: 'Run' })

  const remove = health.add({ code: 'fire', isCritical: true, scope: 'node', find })

  equal(codes({ hasWrongClock: true }), ['fire', 'wrong-clock'])
  remove()
  is(codes().length, 1)
})

test.run()
