// `ctx.schedule` checks the timers of commands, and all other functions may still schedule anything.

import { createHash } from 'node:crypto'
import { inspect } from 'node:util'
import { test } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { cronProblem, timesOfCron } from '../cron/expression.ts'
import { findExpressionProblem } from '../cron/syntax.ts'
import { defineMachine } from '../define/define-machine.ts'
import type { Context, When } from '../define/reducer-context.ts'
import { resultsOf, startGroup, viewWithoutGuard } from '../determinism/unguarded.test-support.ts'
import { tick } from '../machine.test-support.ts'
import type { TestGroup } from '../test-group.test-support.ts'
import { RandomStream } from './random-stream.ts'

const nowMs = Date.UTC(2027, 0)

/** The argument of `schedule`. It is no input, because it can contain Temporal's objects. */
let when: unknown = { afterMs: 1 }
const schedule = (ctx: Context, key: string): void => ctx.schedule(key, when as When, 'ring')

const machine = defineMachine({
  name: 'alarm',
  version: 1,
  initial: () => ({}),
  timers: { ring: () => {} },
  reducers: {
    schedule(_state, _, ctx) {
      try {
        schedule(ctx, 'alarm')
        return 'scheduled'
      } catch (error) {
        return `${(error as { code?: string }).code}: ${(error as Error).message}`
      }
    },
  },
})

const start = (protocol = 4) => startGroup(machine, { protocol, timeMs: nowMs })

/** Returns 'scheduled', or the code and the message of the error. */
function submit(group: TestGroup, argument: unknown): string {
  when = argument
  return resultsOf(group.applyCommands([['schedule']], { timeMs: nowMs }))[0] as string
}

const cron = '0 9 * * *'

const mistakes: readonly (readonly [when: object, message: RegExp])[] = [
  [{ cron, timezone: 'Europe/Berlin' }, /'timezone'.*timeZone/],
  [{ cron, time_zone: 'Europe/Berlin' }, /'time_zone'/],
  [{ cron, tz: 'Europe/Berlin' }, /'tz'/],
  [{ cron, utcOffset: 60 }, /'utcOffset'/],
  [{ cron, startAt: nowMs }, /'startAt'/],
  [{ cron, maxRuns: 3 }, /'maxRuns'/],
  [{ cron, afterMs: 5 }, /'afterMs'/],
  [{ at: nowMs, afterMs: 5 }, /'at'/],
  [{ at: nowMs, missed: 'skip' }, /'missed'/],
  [{ ttlMs: 5, afterMs: 5 }, /'afterMs'/],
  [{ afterMs: new Date(nowMs) }, /afterMs must be a number/],
  [{ cron, missed: 'never' }, /missed must be/],

  [{ cron: '0 24 * * *' }, /hour '24'/],
  [{ cron: '60 * * * *' }, /minute '60'/],
  [{ cron: '0 0 0 * *' }, /day '0'/],
  [{ cron: '0 0 * 13 *' }, /month '13'/],
  [{ cron: '0 0 * * MONDAY' }, /weekday 'MONDAY'/],
  [{ cron: '0 22-2 * * *' }, /hour '22-2'/],
  [{ cron: '*/0 * * * *' }, /minute/],
  [{ cron: '*/90 * * * *' }, /minute/],
  [{ cron: '0 0 30 2 *' }, /none of its months has/],
  [{ cron: '0 0 0 1 1 * 2026' }, /no time in the future/],
  [{ cron: '0 9 * *' }, /5 fields/],
  [{ cron: '' }, /5 fields/],
  [{ cron: '@reboot' }, /@daily/],
  [{ cron: '0 2 * * * *' }, /ambiguous/],
  [{ cron: '30 0 9 * * *', timeZone: 'Europe/Berlin' }, /5 fields/],

  ...['BST', 'bst', 'AST', 'NST', 'ART', 'ACT', 'ECT', 'MIT', 'SST'].map(
    (timeZone) => [{ cron, timeZone }, /would be the time of/] as const,
  ),
  ...['CEST', 'EDT', 'Berlin', 'UTC+1', '+25:00', '', 'America/New York', null, 1].map(
    (timeZone) => [{ cron, timeZone }, /time zone must be a name/] as const,
  ),
]

test('a command fails if its timer would not do what the command asks for', () => {
  for (const [mistake, message] of mistakes) {
    const group = start()

    const result = submit(group, mistake)

    match(result, /^BadOption: schedule\('alarm'/, inspect(mistake))
    match(result, message)
    is(group.replicated.timers.size, 0)
  }
})

test('up to protocol version 3, such a command succeeds', () => {
  for (const [mistake] of mistakes) is(submit(start(3), mistake), 'scheduled', inspect(mistake))
})

test('a command may pass other fields, and a field without a value', () => {
  for (const argument of [
    { cron, name: 'backup', id: 7 },
    { cron, timeZone: undefined, at: undefined },
    { at: nowMs, cron: null },
    { afterMs: -5 },
    { cron: '0 0 0 1 1 * 2026', after: Date.UTC(2025, 0) },
  ]) {
    is(submit(start(), argument), 'scheduled', inspect(argument))
  }
})

test('a command may use every time zone that works and does not mislead', () => {
  const aliases =
    `UTC utc GMT GMT+0 JST PST CST IST EST CET EST5EDT GB GB-Eire NZ-CHAT W-SU Japan Zulu Etc/GMT-14
    US/Pacific +05:30 -0800 +01`.split(/\s+/)
  const group = start()

  for (const timeZone of [...aliases, ...Intl.supportedValuesOf('timeZone')]) {
    is(submit(group, { cron, timeZone }), 'scheduled', timeZone)
  }
})

test('a pending timer keeps a misleading time zone when it is scheduled again, but cannot get another', () => {
  const group = start(3)
  submit(group, { cron, timeZone: 'BST' })
  group.apply(viewWithoutGuard({ protocol: 4, timeMs: nowMs }))

  is(submit(group, { cron, timeZone: 'BST' }), 'scheduled')
  is(submit(group, { cron: '0 10 * * *', timeZone: 'BST' }), 'scheduled')
  match(submit(group, { cron, timeZone: 'AST' }), /^BadOption/)
  is(group.replicated.timers.get('alarm')?.cron?.timeZone, 'BST')
})

test('a pending timer whose last year is over can be scheduled again, which keeps its missed run', () => {
  const group = start()
  submit(group, { cron: '0 0 0 1 1 * 2026', after: Date.UTC(2025, 0) })

  is(submit(group, { cron: '0 0 0 1 1 * 2026' }), 'scheduled')
})

test('a timer, done, onMembership and migrate never fail because of such a mistake', () => {
  const careless = defineMachine({
    name: 'alarm',
    version: 2,
    previous: machine,
    initial: () => ({}),
    timers: { ring: () => {}, later: (_state, _, ctx) => schedule(ctx, 'timer') },
    effects: {
      work: { done: (_state: unknown, _: unknown, __: unknown, ctx: Context) => schedule(ctx, 'done') },
    },
    migrate(state, ctx) {
      schedule(ctx, 'migrate')
      return state
    },
    onMembership: (_state, _, ctx) => schedule(ctx, 'onMembership'),
    reducers: {
      prepare(_state, _, ctx) {
        ctx.schedule('later', { afterMs: 1 }, 'later')
        ctx.start('work', 'work', null)
        ctx.stop('work')
      },
    },
  })
  const group = startGroup(careless)
  when = { cron: '0 24 * * *', timeZone: 'BST', tz: 'UTC' }

  group.apply(viewWithoutGuard({ version: 2 }))
  group.applyCommands([['prepare']])
  group.apply(tick(2000))

  const keys = group.replicated.timers.all().map(({ key }) => key)
  equal(keys.sort(), ['done', 'migrate', 'onMembership', 'timer'])
})

test('at and after take a Temporal.Instant, from protocol version 4 on', () => {
  const instant = Temporal.Instant.fromEpochMilliseconds(nowMs + 5000)
  const group = start()

  submit(group, { at: instant } satisfies When)
  equal(group.replicated.timesOf('alarm'), [nowMs + 5000])

  submit(group, { cron, after: instant } satisfies When)
  is(group.replicated.timers.get('alarm')?.cron?.searchedMs, nowMs + 5000)

  match(submit(start(3), { at: instant }), /^BadOption/)
  match(submit(start(3), { cron, after: instant }), /^BadOption/)
})

/** Returns the same expressions every time. */
function generateExpressions(): string[] {
  const random = new RandomStream()
  random.seed(1, 1, 1)
  const pick = (choices: string): string => {
    const list = choices.split(' ')
    return list[Math.floor(random.fraction() * list.length)] as string
  }

  const odd =
    `? 0 00 7 8 12 13 23 24 31 32 59 60 1-5 5-1 0-7 1- -1 1,2 1,,2 1, */2 */0 */7 */8 */13 */25 */32 */61
    1-5/2 1-5/0 1-5/70 5/15 /5 ?/2 L l LW L,15 5L 15W 32W 1-5W W 1#2 1#6 1#L 1-5#2 */2#1 *#1 +1 + +* H x 1.5
    JAN feb-apr JAN,DEC NOV-FEB JANUARY MON mon-fri FRI-SUN SUN-SUN SAT-MON SUN-SAT FRIL MON#1 +MON MON-FRI/2
    2,SUN 1-SUN 2030 10000 2030-2040/3`.replace(/\s+/g, ' ')
  const usual = ['0 30', '* 0 15', '* 9', '* * 1 29 30 31', '* * 2 4', '* * * 1', '* 2030']

  return Array.from({ length: 4000 }, () => {
    const fields = usual.map((choices) => pick(random.fraction() < 0.2 ? odd : choices))
    const [from, to] = pick('1,6 1,6 1,6 1,6 0,6 0,7').split(',').map(Number)
    return fields.slice(from, to).join(' ')
  })
}

function hasTimes(expression: string): boolean {
  try {
    return timesOfCron(expression, { after: nowMs }).length > 0
  } catch (error) {
    match((error as Error).message, 'The cron expression')
    return false
  }
}

const nicknames = [
  '@hourly',
  '@daily',
  ' @Midnight ',
  '@weekly',
  '@monthly',
  '@yearly',
  '@annually',
  '@daily 1',
]
const expressions = [...nicknames, ...generateExpressions()]

function listAccepted(): string[] {
  return expressions.filter((expression) => findExpressionProblem(expression, 'UTC', 2027) === undefined)
}

test('the check accepts exactly those generated expressions for which the search finds a time', () => {
  const accepted = new Set(listAccepted())

  const differing = expressions.filter((expression) => accepted.has(expression) !== hasTimes(expression))

  equal(
    differing.map((expression) => cronProblem(expression) ?? `'${expression}' is valid`),
    [],
  )
  ok(accepted.size > 500)
})

test('the expressions that protocol version 4 accepts never change', () => {
  const digest = createHash('sha256').update(listAccepted().join('\n')).digest('hex')

  is(digest.slice(0, 16), 'cf0ece6a15d33ffe')
})

test.run()
