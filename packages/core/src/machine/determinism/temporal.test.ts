// Needs its own process: a test changes the time zone.

import { test } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { defineMachine } from '../define/define-machine.ts'
import {
  commands,
  errorOf,
  incarnation,
  process as member,
  startedState,
  type ViewParts,
  view,
} from '../machine.test-support.ts'
import { Table } from '../tables/table.ts'
import { runGuarded } from './guard.ts'
import { applyToAll, resultsOf, startGroup } from './unguarded.test-support.ts'

let body = (): unknown => undefined

const machine = defineMachine({
  name: 'temporal',
  version: 1,
  initial: () => ({
    rows: new Table<number>().indexedBy({ age: (atMs) => Temporal.Now.instant().epochMilliseconds - atMs }),
  }),
  reducers: {
    call: () => body(),
    add: ({ rows }, atMs: number) => void rows.set('row', atMs),
    count: ({ rows }, ageMs: number) => [...rows.where('age', ageMs)].length,
  },
})

/** Returns the result of a reducer that runs `call` one second into 1970, or 'failed'. */
function runInReducer(call: () => unknown, parts: Partial<ViewParts> = {}): unknown {
  body = call
  return resultsOf(startGroup(machine, parts).applyCommands([['call']]))[0]
}

// ---- Without the guard

const { Now } = Temporal

test('each function of Temporal.Now gives the time of day in UTC, whatever the time zone of the node', () => {
  const names = Object.getOwnPropertyNames(Now) as Exclude<keyof typeof Now, symbol>[]
  process.env['TZ'] = 'America/Winnipeg'

  const results = runInReducer(() => Object.fromEntries(names.map((name) => [name, `${Now[name]()}`])))

  is(Now.timeZoneId(), 'America/Winnipeg')
  equal(results, {
    instant: '1970-01-01T00:00:01Z',
    timeZoneId: 'UTC',
    zonedDateTimeISO: '1970-01-01T00:00:01+00:00[UTC]',
    plainDateTimeISO: '1970-01-01T00:00:01',
    plainDateISO: '1970-01-01',
    plainTimeISO: '00:00:01',
  })
})

test('Temporal.Now uses the time zone that it is given', () => {
  is(
    runInReducer(() => `${Now.plainTimeISO('+02:00')}`),
    '02:00:01',
  )
})

test('a loop that waits for Temporal.Now ends', () => {
  const wait = (): number => {
    while (Now.instant().epochMilliseconds < 1005);
    return Date.now()
  }

  is(runInReducer(wait), 1006)
})

test('an index function that reads Temporal.Now gives reducers, readers and a restarted replica one key', () => {
  const groups = [startGroup(machine), startGroup(machine)]
  applyToAll(groups, [['add', 5]])

  groups[1]?.restart()

  equal(applyToAll(groups, [['count', -5]]), [1])
  for (const { replicated } of groups) is([...replicated.state.rows.where('age', -5)].length, 1)
})

test('the switch to protocol version 4 replaces the index keys that came from the real clock', () => {
  const replicated = startedState(machine, { protocol: 3, guard: false })
  replicated.apply(2, commands([['add', 5]]), incarnation(1))

  replicated.apply(3, view({ participants: [member(1)], guard: false }), incarnation(1))

  is([...replicated.state.rows.where('age', -5)].length, 1)
})

test('an index function that runs outside of the machine gets the constant time, too', () => {
  const rows = new Table<number>().indexedBy({ now: () => Now.instant().epochMilliseconds })

  rows.set('row', 1)

  is([...rows.where('now', 0)].length, 1)
})

test('Temporal.Now is restored after a call, and a function that a library saved gets the real time', () => {
  const { instant } = Now
  let saved = instant
  const startMs = Date.now()

  runInReducer(() => {
    saved = Now.instant
    throw new Error('a bug')
  })

  is(Now.instant, instant)
  ok(saved().epochMilliseconds >= startMs)
})

test('up to protocol version 3, Temporal.Now reads the clock of the node', () => {
  const startMs = Date.now()

  const readMs = runInReducer(() => Now.instant().epochMilliseconds, { protocol: 3 })

  ok((readMs as number) >= startMs)
})

// ---- With the guard

const instant = Temporal.Instant.fromEpochMilliseconds(0)
const date = new Temporal.PlainDate(2027, 1, 1)
const day = Temporal.Duration.from({ days: 1 })
const inUtc = instant.toZonedDateTimeISO('UTC')
const text = (zone: string): string => `2027-01-01T00:00[${zone}]`
const fields = (timeZone: string) => ({ year: 2027, month: 1, day: 1, timeZone })

/** Every way to give Temporal a time zone. */
const usesOfZone: readonly ((zone: string) => unknown)[] = [
  (zone) => new Temporal.ZonedDateTime(0n, zone),
  (zone) => Temporal.ZonedDateTime.from(text(zone)),
  (zone) => Temporal.ZonedDateTime.from(`2027-01-01T00:00[!${zone}][u-ca=iso8601]`),
  (zone) => Temporal.ZonedDateTime.from(fields(zone)),
  (zone) => Temporal.ZonedDateTime.compare(text(zone), inUtc),
  (zone) => Temporal.ZonedDateTime.compare(inUtc, fields(zone)),
  (zone) => instant.toZonedDateTimeISO(zone),
  (zone) => instant.toZonedDateTimeISO(text(zone)),
  (timeZone) => instant.toString({ timeZone }),
  (zone) => date.toZonedDateTime(zone),
  (timeZone) => date.toZonedDateTime({ timeZone }),
  (zone) => date.toPlainDateTime().toZonedDateTime(zone),
  (zone) => inUtc.withTimeZone(zone),
  (zone) => inUtc.until(text(zone)),
  (zone) => inUtc.since(fields(zone)),
  (zone) => inUtc.equals(text(zone)),
  (zone) => day.total({ unit: 'hours', relativeTo: text(zone) }),
  (zone) => day.round({ largestUnit: 'hours', relativeTo: fields(zone) }),
  (zone) => Temporal.Duration.compare(day, { hours: 24 }, { relativeTo: text(zone) }),
]

test('the guard rejects a named time zone, because its rules depend on the version of Node.js', () => {
  for (const use of usesOfZone) {
    const error = errorOf(() => runGuarded(() => use('America/Winnipeg')))

    is(error.code, 'Nondeterministic', `${use}`)
    match(error.message, 'America/Winnipeg')
  }
})

test('the guard rejects the methods of a value that got its named time zone outside of the machine', () => {
  const zoned = instant.toZonedDateTimeISO('America/Winnipeg')

  for (const use of [() => zoned.add({ days: 1 }), () => zoned.startOfDay(), () => inUtc.until(zoned)]) {
    is(errorOf(() => runGuarded<unknown>(use)).code, 'Nondeterministic', `${use}`)
  }
})

test('the guard allows UTC and fixed offsets', () => {
  for (const use of usesOfZone) {
    for (const zone of ['UTC', 'utc', 'Etc/UTC', 'Etc/GMT+5', '+05:30', '-08:00']) {
      is(`${runGuarded(() => use(zone))}`, `${use(zone)}`)
    }
  }
})

test('the guard allows strings that are no time zones, and keeps the class of a ZonedDateTime', () => {
  const results = runGuarded(() => [
    `${inUtc.add('P1D').round('hour').withCalendar('iso8601')}`,
    day.total('hours'),
    day.total({ unit: 'hours', relativeTo: '2027-01-01[u-ca=iso8601]' }),
    Temporal.Instant.from('1970-01-01T00:00-06:00[America/Winnipeg]').epochMilliseconds,
    inUtc instanceof Temporal.ZonedDateTime && inUtc.constructor === Temporal.ZonedDateTime,
  ])

  equal(results, ['1970-01-02T00:00:00+00:00[UTC]', 24, 24, 21_600_000, true])
})

test('the guard rejects a named time zone only from protocol version 4 on', () => {
  const readHour = (): number => instant.toZonedDateTimeISO('America/Winnipeg').hour

  is(runInReducer(readHour, { guard: true, protocol: 3 }), 18)
  is(runInReducer(readHour, { guard: true, protocol: 4 }), 'failed')
})

test.run()
