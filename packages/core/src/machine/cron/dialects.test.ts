import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { nextCronTimes } from './cron.ts'
import { cronProblem } from './expression.ts'

/** Returns the alternatives that the error message suggests for a rejected expression. */
const findSuggestions = (expression: string, timeZone?: string): string[] =>
  [...(cronProblem(expression, timeZone) ?? '').matchAll(/(?:[Ww]rite|or) '([^']+)'/g)].map(
    ([, suggestion]) => `${suggestion}`,
  )

const dialects: Readonly<
  Record<string, readonly (readonly [expression: string, ...suggestions: string[]])[]>
> = {
  AWS: [
    ['0 2 * * ? *', '0 2 * * *'],
    ['cron(0 2 * * ? *)', '0 2 * * *'],
    ['0 18 ? * MON-FRI *', '0 18 * * MON-FRI'],
    ['0/15 8-17 ? * 2-6 *', '*/15 8-17 * * MON-FRI'],
    ['0 8 ? * 6L *', '0 8 * * FRIL'],
    ['0 8 1 * ? 2099', '0 0 8 1 * * 2099'],
  ],
  Quartz: [
    ['0 0 2 ? * 2', '0 2 * * MON', '0 2 * * TUE'],
    ['0 15 10 ? * 6#3 *', '15 10 * * FRI#3', '15 10 * * SAT#3'],
    ['0 2 ? * 1,7', '0 2 * * SUN,SAT', '0 2 * * MON,SUN'],
    ['0 0/5 * * * ?', '*/5 * * * *'],
    ['5/20 * * * * ?', '5-59/20 * * * * *'],
    ['0 0 12 1/5 * ?', '0 12 1-31/5 * *'],
  ],
  Spring: [['0 0 9 1-7 * MON', '0 9 1-7 * +MON', '0 9 1-7 * MON']],
  'crons with a year': [
    ['0 2 * * * *', '0 2 * * *', '2 * * * *'],
    ['30 2 * * 1 *', '30 2 * * 1', '30 2 * * 1 * *'],
    ['0 2 * * MON *', '0 2 * * MON'],
    ['0 2 * * 1 2099', '0 0 2 * * 1 2099'],
  ],
  'Vixie cron': [
    ['0 0 */2 * 1', '0 0 */2 * +1', '0 0 1-31/2 * 1'],
    ['0 0 1-7 * */7', '0 0 1-7 * +*/7', '0 0 1-7 * 0-7/7'],
    ['CRON_TZ=Europe/Berlin 0 2 * * *', '0 2 * * *'],
  ],
  Jenkins: [
    ['H 2 * * *', '0 2 * * *'],
    ['H/15 * * * *', '*/15 * * * *'],
    ['H(10-29)/10 H(9-16) H * *', '10-29/10 9 1 * *'],
  ],
  systemd: [
    ['daily', '@daily'],
    ['*-*-* 02:00:00', '0 2 * * *'],
    ['Mon..Fri 08:30', '30 8 * * Mon-Fri'],
    ['Sat *-*-01..07 18:00:30', '30 0 18 1-7 * +Sat'],
    ['*:0/15', '*/15 * * * *'],
    ['2099-01-01 02:00:00', '0 0 2 1 1 * 2099'],
  ],
}

for (const [dialect, cases] of Object.entries(dialects)) {
  test(`a schedule written for ${dialect} is rejected, and the error suggests equivalents`, () => {
    for (const [expression, ...suggestions] of cases) {
      assert.throws(() => nextCronTimes(expression), expression)
      assert.equal(findSuggestions(expression), suggestions, expression)
      for (const suggestion of suggestions) assert.is(cronProblem(suggestion), undefined)
    }
  })
}

test('intervals, dates and a stray `?` are rejected', () => {
  for (const [expression, problem] of [
    ['rate(5 minutes)', /is an interval/],
    ['@every 5m', /is an interval/],
    ['2099-01-01T02:00:00Z', /time of day with colons/],
    ['? 2 * * *', /'\?' in a field other than day and weekday/],
  ] as const) {
    assert.match(cronProblem(expression) ?? '', problem)
  }
})

test('outside UTC, an expression with seconds is rejected, and the error suggests its five-field form', () => {
  assert.equal(findSuggestions('0 0 2 * * ?', 'Europe/Berlin'), ['0 2 * * *'])
})

test('expressions that mean the same in every dialect are accepted', () => {
  const after = Date.UTC(2027, 0, 1)
  for (const [expression, equivalent] of [
    ['0 0 2 * * ?', '0 2 * * *'],
    ['0 0 2 * * *', '0 2 * * *'],
    ['0 0 2 ? * MON *', '0 2 * * 1'],
    ['0 0 2 ? * FRI#3', '0 2 * * 5#3'],
    ['0 0 2 ? * 0', '0 2 * * SUN'],
    ['0 0 9 * * 1-5', '0 9 * * MON-FRI'],
    ['0 */5 * * * *', '*/5 * * * *'],
    ['0 30 * * * *', '30 * * * *'],
    ['0 2 * * THU', '0 2 * * 4'],
  ] as const) {
    assert.equal(
      nextCronTimes(expression, { after, max: 3 }),
      nextCronTimes(equivalent, { after, max: 3 }),
      expression,
    )
  }
})

test.run()
