// Cron timers in a group whose nodes have different rules for a time zone. A node with other rules is imitated
// by searching in another zone.

import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { defineMachine } from '../define/define-machine.ts'
import type { StateOf } from '../define/machine.ts'
import type { CronWhen } from '../define/reducer-context.ts'
import { resultsOf, viewWithoutGuard } from '../determinism/unguarded.test-support.ts'
import { tick } from '../machine.test-support.ts'
import { TestGroup } from '../test-group.test-support.ts'
import { type CronTimes, nextCronTimes, searchCron } from './cron.ts'

interface Node {
  /** The version of its time zone rules. */
  readonly rules: string

  /** The zone that has the offsets which these rules give the timer's zone. */
  readonly timeZone: string
}

const older = (timeZone: string): Node => ({ rules: '2026a', timeZone })
const newer = (timeZone: string): Node => ({ rules: '2026b', timeZone })

const hourMs = 3_600_000
const dayMs = 24 * hourMs
const startMs = Date.UTC(2027, 0, 1)

const machine = defineMachine({
  name: 'alarm',
  version: 1,
  initial: () => ({ runs: [] as string[] }),
  timers: {
    ring: ({ runs }, _, { dueAt }) => void runs.push(new Date(dueAt as number).toISOString().slice(5, 16)),
  },
  reducers: {
    every: (_, when: CronWhen, { schedule }) =>
      schedule('every', { timeZone: 'America/Winnipeg', ...when }, 'ring'),
  },
})

class Group extends TestGroup<StateOf<typeof machine>> {
  nowMs: number

  /** The members, in the order in which they search. */
  nodes: readonly Node[]

  constructor(node: Node, when: CronWhen, { protocol = 4, nowMs = startMs } = {}) {
    super(machine)
    this.nowMs = nowMs
    this.nodes = [node]
    this.switchTo(protocol)
    this.submit('every', when)
    this.pass(0)
  }

  /** The times of all runs in UTC, as MM-DDTHH:MM. */
  get runs(): readonly string[] {
    return this.replicated.state.runs
  }

  switchTo(protocol: number): void {
    this.apply(viewWithoutGuard({ protocol, timeMs: this.nowMs }))
  }

  submit(name: string, input: unknown): unknown {
    return resultsOf(this.applyCommands([[name, input]], { timeMs: this.nowMs }))[0]
  }

  search({ rules, timeZone }: Node): CronTimes[] {
    const searches = this.replicated.cronSearches(10, rules)
    return searches.map((search) => searchCron({ ...search, cron: { ...search.cron, timeZone } }))
  }

  pass(ms: number): void {
    const untilMs = this.nowMs + ms

    for (;;) {
      for (const node of this.nodes) is(this.submit('$cron', this.search(node)), undefined)

      const { nextTimerMs } = this.replicated
      if (nextTimerMs === null || nextTimerMs > untilMs) break

      this.nowMs = Math.max(this.nowMs, nextTimerMs)
      this.apply(tick(this.nowMs))
    }

    this.nowMs = untilMs
    this.restart()
  }
}

const daily = { cron: '0 9 * * *' }

for (const [from, to] of [
  ['-05:00', '-06:00'],
  ['-06:00', '-05:00'],
] as const) {
  for (const [name, first, second] of [
    ['newer', older(from), newer(to)],
    ['older', newer(from), older(to)],
  ] as const) {
    test(`a timer runs once for each local time if a node with ${name} rules, ${to} for ${from}, takes over`, () => {
      for (const [cron, runsPerDay] of [
        ['0 9 * * *', 1],
        ['0 9,11 * * *', 2],
        ['*/30 9 * * *', 2],
      ] as const) {
        for (let days = 0; days < 6; days++) {
          // At 17:30 UTC, the runs of the day are over under both rules.
          const group = new Group(first, { cron })
          group.pass(days * dayMs + 17.5 * hourMs)

          group.nodes = [second]
          group.pass((10 - days) * dayMs)

          is(group.runs.length, 11 * runsPerDay, `${cron}: ${group.runs}`)
        }
      }
    })
  }
}

test('a timer does not run again if the rules change between its old time and its new one', () => {
  const group = new Group(older('-05:00'), daily)
  group.pass(14.5 * hourMs)

  group.nodes = [newer('-06:00')]
  group.pass(2 * dayMs)

  equal(group.runs, ['01-01T14:00', '01-02T15:00'])
})

test('the same holds if it is scheduled again in between, as a job is after an outage', () => {
  const group = new Group(older('-05:00'), daily)
  group.pass(14.5 * hourMs)

  group.nodes = [newer('-06:00')]
  group.submit('every', { ...daily, after: group.nowMs })
  group.pass(2 * dayMs)

  equal(group.runs, ['01-01T14:00', '01-02T15:00'])
})

test('a timer makes up for a run that the new rules move into the past', () => {
  const group = new Group(older('-06:00'), daily)
  group.pass(14.5 * hourMs)

  group.nodes = [newer('-05:00')]
  group.pass(dayMs)

  equal(group.runs, ['01-01T14:00', '01-02T14:00'])
})

test('the runs of a day keep the old offset if the new rules would put them before the last run', () => {
  const group = new Group(older('-06:00'), { cron: '*/10 9,10 * * *' })
  group.pass(15 * hourMs)

  group.nodes = [newer('-05:00')]
  group.pass(23 * hourMs)

  is(new Set(group.runs).size, 13)
  equal(group.runs.slice(-2), ['01-01T16:50', '01-02T14:00'])
})

test('a timer for every hour does not pause when the rules change', () => {
  const group = new Group(older('-05:00'), { cron: '*/30 * * * *' })
  group.pass(hourMs)

  group.nodes = [newer('-06:00')]
  group.pass(hourMs)

  equal(group.runs, ['01-01T00:30', '01-01T01:00', '01-01T01:30', '01-01T02:00'])
})

test('the stored times follow the newest rules in the group, even if that node searches last', () => {
  const group = new Group(older('-06:00'), { cron: '0 9 15 * *' })

  group.nodes = [older('-06:00'), newer('-05:00')]
  group.pass(365 * dayMs)

  equal(
    group.runs.map((run) => run.slice(3)),
    Array(12).fill('15T14:00'),
  )
  equal(
    group.nodes.flatMap((node) => group.search(node)),
    [],
  )
})

test('a run at the end of a gap is kept if the new rules have no gap', () => {
  const nowMs = Date.UTC(2027, 2, 14)
  const group = new Group(older('America/Chicago'), { cron: '30 2 * * *' }, { nowMs })

  group.nodes = [newer('-05:00')]
  group.pass(2 * dayMs)

  equal(group.runs, ['03-14T07:30', '03-15T07:30'])
})

test('new rules do not bring back the runs that an outage has covered', () => {
  const group = new Group(older('-05:00'), { cron: '0 * * * *' })
  group.nowMs += 20.5 * hourMs
  group.pass(0)

  group.nodes = [newer('-05:00')]
  group.pass(hourMs)

  equal(group.runs, ['01-01T05:00', '01-01T21:00'])
})

test('new times are ignored if the timer has fired since their search', () => {
  const group = new Group(older('-05:00'), daily)
  const results = group.search(newer('-06:00'))
  group.pass(14 * hourMs)

  group.submit('$cron', results)
  group.nodes = [newer('-06:00')]
  group.pass(dayMs + hourMs)

  equal(group.runs, ['01-01T14:00', '01-02T15:00'])
})

test('further times are ignored if other rules have replaced the known times since their search', () => {
  const group = new Group(older('-05:00'), { cron: '0 * * * *' })
  group.nodes = []
  group.pass(4 * hourMs)
  const results = group.search(older('-05:00'))
  const replacement = group.search(newer('-05:00')).map(({ times, zone, ...result }) => ({
    ...result,
    times: times.slice(0, 1),
    zone: { ...zone, offsetsMs: zone?.offsetsMs.slice(0, 1) },
  }))

  group.submit('$cron', replacement)
  group.submit('$cron', results)

  equal(group.replicated.timesOf('every'), [startMs + 5 * hourMs])
})

test('times from before protocol version 4 stay until the switch, and then follow the current rules', () => {
  for (const [timeZone, hour] of [
    ['-05:00', 14],
    ['-06:00', 15],
    ['-07:00', 16],
  ] as const) {
    const group = new Group(older('-06:00'), daily, { protocol: 3 })
    group.nodes = [newer(timeZone)]
    group.pass(dayMs + 17 * hourMs)
    equal(Object.keys(group.replicated.timers.get('every')?.cron ?? {}).includes('zone'), false)

    group.switchTo(4)
    group.pass(dayMs)

    equal(group.runs, ['01-01T15:00', '01-02T15:00', `01-03T${hour}:00`])
  }
})

test('a time from before protocol version 4 is not skipped if new rules move it forward after the switch', () => {
  const group = new Group(older('-06:00'), { cron: '0 9 2 * *' }, { protocol: 3 })
  group.switchTo(4)
  group.pass(hourMs)

  group.nodes = [newer('-05:00')]
  group.pass(2 * dayMs)

  equal(group.runs, ['01-02T14:00'])
})

test('a run from before protocol version 4 is not repeated if the switch comes with other rules', () => {
  for (const [cron, second] of [
    ['0 9,11 * * *', '01-01T17:00'],
    ['0 9,10 * * *', '01-01T16:00'],
  ] as const) {
    const group = new Group(older('-05:00'), { cron }, { protocol: 3 })
    group.pass(14.5 * hourMs)

    group.nodes = [newer('-06:00')]
    group.switchTo(4)
    group.pass(6 * hourMs)

    equal(group.runs, ['01-01T14:00', second], cron)
  }
})

test('up to protocol version 3, a result cannot replace the known times', () => {
  const results = new Group(older('-05:00'), daily).search(newer('-06:00'))
  const group = new Group(older('-05:00'), daily, { protocol: 3 })

  is(group.submit('$cron', results), 'failed')
  is(group.replicated.timesOf('every')[0], startMs + 14 * hourMs)
})

test('a malformed description of the time zone fails its command', () => {
  const group = new Group(older('-05:00'), daily)
  const [result] = group.search(newer('-06:00'))

  for (const change of [
    { rules: 1 },
    { rules: 'x'.repeat(100) },
    { offsetsMs: [0] },
    { offsetsMs: Array(5).fill(Number.NaN) },
    { replaces: {} },
    { replaces: { lastMs: startMs + 9 * dayMs, fromMs: startMs } },
  ]) {
    is(group.submit('$cron', [{ ...result, zone: { ...result?.zone, ...change } }]), 'failed')
  }
})

test('a timer in UTC needs no new search under new rules', () => {
  const group = new Group(older('UTC'), { ...daily, timeZone: 'UTC' })

  equal(group.search(newer('UTC')), [])
})

test('a fixed time in a gap that ends at midnight runs at midnight', () => {
  const timesInNuuk = (expression: string, after: string, max: number) =>
    nextCronTimes(expression, { timeZone: 'America/Nuuk', after: Date.parse(after), max }).map((timeMs) =>
      new Date(timeMs).toISOString().slice(0, 16),
    )

  // On 29 March 2025, the clocks went from 23:00 to midnight, which was 01:00 UTC.
  const gapEnd = '2025-03-30T01:00'
  equal(timesInNuuk('30 23 * * *', '2025-03-29', 3), ['2025-03-29T01:30', gapEnd, '2025-03-31T00:30'])
  equal(timesInNuuk('0,30 23 * * 6', '2025-03-29', 2), [gapEnd, '2025-04-06T00:00'])
  equal(timesInNuuk('0 0,23 * * *', '2025-03-29T12:00Z', 2), [gapEnd, '2025-03-31T00:00'])
  equal(timesInNuuk('15,45 23 * 3 6L', '2025-01-01', 1), [gapEnd])
  equal(timesInNuuk('30 23 * * *', `${gapEnd}Z`, 1), ['2025-03-31T00:30'])
  equal(timesInNuuk('*/30 23 * * *', '2025-03-29T12:00Z', 1), ['2025-03-31T00:00'])
})

test.run()
