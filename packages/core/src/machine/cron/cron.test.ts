// Timers that fire at a time of day, either once or on a cron schedule.

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { EntryBody, VoterClock } from '../../model/entry.ts'
import { protocolVersions } from '../../model/versions.ts'
import { defineMachine } from '../define/define-machine.ts'
import type { StateOf } from '../define/machine.ts'
import type { CronWhen } from '../define/reducer-context.ts'
import { process, tick, view } from '../machine.test-support.ts'
import type { Applied } from '../state/replicated-state.ts'
import { TestGroup } from '../test-group.test-support.ts'
import { isCron, nextCronTimes, searchCron } from './cron.ts'
import { cronProblem } from './expression.ts'

const test = suite('timers at a time of day')

// Noon UTC on March 28th, the day before daylight saving time starts in Europe. Runs are recorded in UTC, as
// MM-DDTHH:MM.
const startMs = Date.UTC(2026, 2, 28, 12)
const minuteMs = 60_000
const hourMs = 60 * minuteMs
const dayMs = 24 * hourMs

const machine = defineMachine({
  name: 'alarm',
  version: 1,
  initial: () => ({ runs: [] as string[] }),
  timers: {
    ring(state, _, { dueAt }) {
      state.runs.push(new Date(dueAt as number).toISOString().slice(5, 16))
    },
    crash() {
      throw new Error('a bug')
    },
  },
  reducers: {
    at: (_, at: number, { schedule }) => schedule('at', { at }, 'ring'),
    every: (_, when: CronWhen, { schedule }) => schedule('every', when, 'ring'),
    crashEvery: (_, cron: string, { schedule }) => schedule('every', { cron }, 'crash'),
    cancel: (_, key: string, { cancel }) => cancel(key),
  },
})

/** A group of one node, with a clock that can be wrong. */
class Group extends TestGroup<StateOf<typeof machine>> {
  #nowMs = startMs
  #clocks: readonly VoterClock[] = []

  /** Number of searches for the next times of cron timers. */
  searches = 0

  /** The protocol version of the next VIEW entry. */
  protocol: number

  constructor(protocol = protocolVersions.highest) {
    super(machine)
    this.protocol = protocol
    this.setClock(0)
  }

  get runs(): readonly string[] {
    return this.replicated.state.runs
  }

  submit(name: string, input: unknown): void {
    this.applyCommands([[name, input]], { timeMs: this.#nowMs })
    this.#search()
  }

  /** Sets the node's clock ahead of cluster time, and tells the group with a VIEW entry. */
  setClock(aheadMs: number): void {
    this.#clocks = [{ nodeid: 1, aheadMs }]
    const { protocol } = this
    this.apply(view({ participants: [process(1)], timeMs: this.#nowMs, clocks: this.#clocks, protocol }))
    this.#search()
  }

  /** Lets time pass while the group is running. */
  pass(ms: number): void {
    const untilMs = this.#nowMs + ms

    for (;;) {
      const { nextTimerMs } = this.replicated
      if (nextTimerMs === null || nextTimerMs > untilMs) break

      this.#nowMs = Math.max(this.#nowMs, nextTimerMs)
      this.apply(tick(this.#nowMs))
      this.#search()
    }

    this.#nowMs = untilMs
  }

  /** Lets time pass while the group is stopped. */
  sleep(ms: number): void {
    this.#nowMs += ms
  }

  #search(): void {
    const timers = this.replicated.cronSearches(10)
    if (timers.length === 0) return

    this.searches += 1
    this.submit('$cron', timers.map(searchCron))
  }

  override apply(body: EntryBody, own?: number): Applied {
    const applied = super.apply(body, own)
    this.checkSnapshot()
    return applied
  }
}

test('a timer at a time of day follows the clocks of the voters', () => {
  const group = new Group()

  group.submit('at', startMs + hourMs)
  group.setClock(hourMs / 2)
  group.pass(hourMs / 2 - 1)
  assert.equal(group.runs, [])

  group.pass(1)
  assert.equal(group.runs, ['03-28T13:00'])
})

test('a cron expression fires at each of its times, until it is cancelled', () => {
  const group = new Group()

  group.submit('every', { cron: '30 */6 * * *' })
  group.pass(dayMs)
  assert.equal(group.runs, ['03-28T12:30', '03-28T18:30', '03-29T00:30', '03-29T06:30'])

  group.submit('cancel', 'every')
  group.pass(dayMs)
  assert.is(group.runs.length, 4)
  assert.is(group.replicated.nextTimerMs, null)
})

test('cron times follow the daylight saving time of their time zone', () => {
  const group = new Group()

  group.submit('every', { cron: '0 4 * * *', timeZone: 'Europe/Berlin' })
  group.pass(2 * dayMs)
  // On March 29th, 2026, clocks in Berlin were put forward at two o'clock.
  assert.equal(group.runs, ['03-29T02:00', '03-30T02:00'])

  // There was no half past two on that day. The run comes at the end of the gap.
  const other = new Group()
  other.submit('every', { cron: '30 2 * * *', timeZone: 'Europe/Berlin' })
  other.pass(2 * dayMs)
  assert.equal(other.runs, ['03-29T01:00', '03-30T00:30'])
})

test('a cron timer fires once for a local time that occurs twice in autumn', () => {
  const group = new Group()

  // Skip to October 24th. In the following night, clocks in Berlin go back from three to two o'clock.
  group.pass(210 * dayMs)
  group.submit('every', { cron: '30 2 * * *', timeZone: 'Europe/Berlin' })
  group.pass(2 * dayMs)

  assert.equal(group.runs, ['10-25T00:30', '10-26T01:30'])
})

for (const [missed, runs] of [
  ['skip', ['03-28T16:00']],
  ['once', ['03-28T15:00', '03-28T16:00']],
  ['all', ['03-28T13:00', '03-28T14:00', '03-28T15:00', '03-28T16:00']],
] as const) {
  test(`the policy '${missed}' makes up for ${runs.length - 1} of three missed runs`, () => {
    const group = new Group()

    group.submit('every', { cron: '0 * * * *', missed })
    group.sleep(3.5 * hourMs)
    group.pass(hourMs)

    assert.equal(group.runs, runs)
  })
}

test('a timer makes up for missed runs even if a single search finds only some of them', () => {
  const all = new Group()
  const once = new Group()

  all.submit('every', { cron: '* * * * *', missed: 'all' })
  once.submit('every', { cron: '* * * * *' })
  for (const group of [all, once]) {
    group.sleep(20.5 * minuteMs)
    group.pass(minuteMs)
  }

  assert.is(all.runs.length, 21)
  assert.is(new Set(all.runs).size, 21)
  // The first run makes up for all 20 missed ones.
  assert.equal(once.runs.slice(1), ['03-28T12:21'])
})

test("with the policy 'skip', a single run still happens if it is less than a minute late", () => {
  const group = new Group()

  group.submit('every', { cron: '* * * * *', missed: 'skip' })
  group.sleep(minuteMs + 50_000)
  group.pass(minuteMs)

  assert.equal(group.runs, ['03-28T12:01', '03-28T12:02'])
})

test("with the policy 'skip', a timer that fires every second skips all runs missed during an outage", () => {
  for (const outageMs of [2_500, 30_000, 125_000]) {
    const group = new Group()

    group.submit('every', { cron: '* * * * * *', missed: 'skip' })
    group.sleep(outageMs)
    group.pass(0)
    assert.is(group.runs.length, 0)

    group.pass(1000)
    assert.is(group.runs.length, 1)
  }
})

test('with `after` in the past, a timer makes up for the times since then', () => {
  const group = new Group()

  group.submit('every', { cron: '0 * * * *', missed: 'all', after: startMs - 3 * hourMs })
  group.pass(hourMs)

  assert.equal(group.runs, ['03-28T10:00', '03-28T11:00', '03-28T12:00', '03-28T13:00'])
})

test('with `after` before 1970, a timer fires immediately and then follows its schedule', () => {
  const group = new Group()

  group.submit('every', { cron: '0 * * * *', after: new Date('0001-01-01') })
  group.pass(hourMs)

  // A search returns five times, so the run that makes up for the past is dated five hours into 1970.
  assert.equal(group.runs, ['01-01T05:00', '03-28T13:00'])
})

test('a cron timer still fires after the clock was set back by ten days', () => {
  const group = new Group()

  group.setClock(10 * dayMs)
  group.submit('every', { cron: '0 * * * *' })
  group.pass(hourMs)
  assert.equal(group.runs, ['04-07T13:00'])

  group.setClock(0)
  group.pass(minuteMs)
  group.setClock(-5000)
  group.pass(hourMs)
  assert.equal(group.runs, ['04-07T13:00', '03-28T14:00'])
})

test('a cron timer still fires after the clock was set back several times without a run in between', () => {
  for (const missed of ['once', 'all'] as const) {
    for (const smallSteps of [[2], [2, 4]]) {
      const group = new Group()

      group.submit('every', { cron: '0 * * * *', missed })
      group.pass(hourMs)
      for (const hours of smallSteps) group.setClock(-hours * hourMs)
      group.setClock(-10 * dayMs)
      group.pass(hourMs)

      assert.equal(group.runs, ['03-28T13:00', '03-18T14:00'], `${missed}, ${smallSteps}`)
    }
  }
})

test('a cron timer waits for the time in `after`, even if the clock is set back meanwhile', () => {
  for (const missed of ['once', 'all'] as const) {
    for (const setBackMs of [5000, 4 * hourMs]) {
      const group = new Group()

      group.submit('every', { cron: '0 * * * *', missed, after: startMs + 5 * hourMs })
      group.pass(3 * hourMs)
      group.setClock(-setBackMs)
      group.pass(3 * hourMs + setBackMs)

      assert.equal(group.runs, ['03-28T18:00'])
    }
  }
})

test('a cron timer repeats no run after the clock was set back by half an hour', () => {
  const group = new Group()

  group.submit('every', { cron: '0 * * * *' })
  group.pass(hourMs)
  group.setClock(-hourMs / 2)
  group.pass(hourMs)
  assert.equal(group.runs, ['03-28T13:00'])

  group.pass(hourMs)
  assert.equal(group.runs, ['03-28T13:00', '03-28T14:00'])
})

test('a timer makes up for missed runs even if the clock is set back before it fires again', () => {
  for (const [missed, runs] of [
    ['once', ['03-28T16:00']],
    ['all', ['03-28T13:00', '03-28T14:00', '03-28T15:00', '03-28T16:00']],
  ] as const) {
    for (const setBackMs of [5000, 4 * hourMs]) {
      const group = new Group()

      group.submit('every', { cron: '0 * * * *', missed })
      group.sleep(4.5 * hourMs + setBackMs)
      group.setClock(-setBackMs)
      group.pass(minuteMs)
      assert.equal(group.runs, runs)

      group.setClock(-setBackMs - 5000)
      group.pass(hourMs)
      assert.equal(group.runs, [...runs, '03-28T17:00'])
    }
  }
})

test("with the policy 'all', a timer needs no new search if the clock is set back by half an hour", () => {
  const group = new Group()

  group.submit('every', { cron: '0 * * * *', missed: 'all' })
  const { searches } = group
  group.setClock(-hourMs / 2)

  assert.is(group.searches, searches)
})

test('a timer whose function throws still fires at its next time', () => {
  const group = new Group()

  group.submit('crashEvery', '0 * * * *')
  group.pass(hourMs)

  assert.is(group.replicated.nextTimerMs, startMs + 2 * hourMs)
})

test('a cron timer for the 31st or February 29th fires only in months and years that have this day', () => {
  const group = new Group()

  group.submit('every', { cron: '0 0 31 4-8 *' })
  group.pass(365 * dayMs)
  assert.equal(group.runs, ['05-31T00:00', '07-31T00:00', '08-31T00:00'])

  group.submit('every', { cron: '0 0 29 2 *' })
  group.pass(400 * dayMs)
  assert.equal(group.runs.slice(3), ['02-29T00:00'])
})

test('a timer without a time is rejected instead of firing immediately', () => {
  const group = new Group()

  group.submit('at', null)
  group.submit('at', '')
  group.submit('every', { cron: '* * * * *', after: null })
  group.pass(minuteMs)

  assert.equal(group.runs, [])
})

// Expressions, and the search for their times

test('`30 2,14 * * *` is due twice a day, even when daylight saving time starts or ends', () => {
  const timesFrom = (day: string) =>
    nextCronTimes('30 2,14 * * *', { timeZone: 'Europe/Berlin', after: Date.parse(day), max: 3 }).map(
      (timeMs) => new Date(timeMs).toISOString().slice(5, 16),
    )

  assert.equal(timesFrom('2026-03-29'), ['03-29T01:00', '03-29T12:30', '03-30T00:30'])
  assert.equal(timesFrom('2026-10-25'), ['10-25T00:30', '10-25T13:30', '10-26T01:30'])
})

test('nextCronTimes returns the times at which a timer fires, and rejects an invalid expression', () => {
  const expression = '30 2 * * *'
  const timeZone = 'Europe/Berlin'
  const group = new Group()

  group.submit('every', { cron: expression, timeZone })
  group.pass(7 * dayMs)

  const times = nextCronTimes(expression, { timeZone, after: startMs, max: 7 })
  assert.equal(
    times.map((time) => new Date(time).toISOString().slice(5, 16)),
    group.runs,
  )
  assert.throws(() => nextCronTimes('61 * * * *'), /'61 \* \* \* \*' is not valid/)
})

test('an expression with a wildcard is rejected quickly if daylight saving time skips all of its times', () => {
  // `7L` is the last Sunday of the month, and in March, Berlin skips the hour after two o'clock on that day.
  // Speed is checked only by the file's timeout, which these searches would exceed if each took seconds.
  for (let minute = 2; minute < 59; minute++) {
    assert.not(isCron(`*/${minute} 2 * 3 7L`, 'Europe/Berlin'), `${minute}`)
  }

  assert.ok(isCron('* 2 29 3 *', 'Europe/Berlin'))
  assert.ok(isCron('@daily', 'Europe/Berlin'))
})

test('isCron accepts only valid expressions and time zones', () => {
  assert.ok(isCron('0 2 * * MON-FRI', 'Europe/Berlin'))
  assert.ok(isCron('*/10 * * * * *'))

  for (const [expression, timeZone] of [
    ['0 2 * *'],
    ['61 * * * *'],
    ['0 0 30 2 *'],
    ['0 2 * * *', 'Europe/Nowhere'],
    ['0 2 * * *', ''],
    ['*/10 * * * * *', 'Europe/Berlin'],
  ] as const) {
    assert.not(isCron(expression, timeZone), expression)
  }
})

test('cronProblem says why an expression cannot be used', () => {
  for (const [expression, problem] of [
    ['0 25 * * *', /'0 25 \* \* \*' is not valid: .*hour: 25$/],
    ['0 2 * *', /must have 5 fields.*got 4/],
    ['@reboot', /'@reboot' is not supported/],
    ['0 0 31 2 *', /no time in the future/],
  ] as const) {
    assert.match(cronProblem(expression) ?? '', problem)
  }

  assert.match(cronProblem('0 0 2 * * *', 'Europe/Berlin') ?? '', /must have 5 fields.*got 6/)
  assert.match(cronProblem('0 2 * * *', 'Berlin') ?? '', /^The time zone .*'Berlin'/)
  assert.is(cronProblem('0 0 2 * * *'), undefined)
})

/** An application misses twelve hourly runs, and then registers its timer again as it starts. */
function restartAfterOutage(group: Group, name: string, input: unknown): void {
  group.submit('every', { cron: '0 * * * *', missed: 'all' })
  group.sleep(12.5 * hourMs)
  group.submit(name, input)
  group.pass(minuteMs)
}

test('registering an unchanged cron timer again keeps its missed runs', () => {
  const group = new Group()

  restartAfterOutage(group, 'every', { cron: '0 * * * *', timeZone: 'UTC', missed: 'all' })

  assert.is(new Set(group.runs).size, 12)
  assert.is(group.runs.length, 12)
})

test('up to protocol version 2, registering a cron timer again discards its missed runs', () => {
  const group = new Group(2)

  restartAfterOutage(group, 'every', { cron: '0 * * * *', missed: 'all' })

  assert.is(group.runs.length, 1)
})

for (const change of [
  { cron: '30 * * * *' },
  { timeZone: 'Europe/Berlin' },
  { missed: 'once' },
  { after: startMs + 12.5 * hourMs },
]) {
  test(`a cron timer starts over if it is registered with another ${Object.keys(change)}`, () => {
    const group = new Group()

    restartAfterOutage(group, 'every', { cron: '0 * * * *', missed: 'all', ...change })

    // The entry fires the first missed run before it applies the command.
    assert.equal(group.runs, ['03-28T13:00'])
  })
}

test('a cron timer that keeps its place calls the function that was registered last', () => {
  const group = new Group()
  group.submit('crashEvery', '0 * * * *')

  group.submit('every', { cron: '0 * * * *' })
  group.pass(hourMs)

  assert.equal(group.runs, ['03-28T13:00'])
})

test('an abbreviation is not a valid time zone, but a timer that has one keeps its times', () => {
  for (const zone of ['BST', 'bst', 'AST', 'NST', 'IST', 'CST', 'PST', 'CEST']) {
    assert.type(cronProblem('0 9 * * *', zone), 'string', zone)
  }
  for (const zone of ['UTC', 'utc', 'GMT', 'CET', 'EET', 'WET', 'EST', 'GB', 'Japan', 'Europe/London']) {
    assert.is(cronProblem('0 9 * * *', zone), undefined, zone)
  }
  assert.ok(isCron('0 9 * * *', 'BST'), 'a log whose reducer has called isCron must replay alike')

  const group = new Group(3)
  group.submit('every', { cron: '0 9 * * *', timeZone: 'BST' })
  group.protocol = 4
  group.setClock(0)
  group.pass(2 * dayMs)
  assert.equal(group.runs, ['03-29T03:00', '03-30T03:00'])
})

test.run()
