import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { listTicks } from './ticks.ts'

test('the ticks of a week are at midnight, even if daylight saving time ends during the week', () => {
  process.env['TZ'] = 'Europe/Berlin'
  const from = Date.parse('2027-10-28T10:00:00Z')

  // The Swedish locale formats times as YYYY-MM-DD hh:mm:ss.
  const ticks = listTicks(from, from + 7 * 86_400_000).map((ms) => new Date(ms).toLocaleString('sv'))

  equal(
    ticks,
    ['10-29', '10-30', '10-31', '11-01', '11-02', '11-03', '11-04'].map((day) => `2027-${day} 00:00:00`),
  )
})

test.run()
