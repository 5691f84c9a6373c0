import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { dueTimer } from '../machine/state.ts'
import { nextTimes } from './next-times.ts'

test("a node that lacks a job's time zone lists only the times that the group computed", () => {
  const schedules = { abroad: { cron: '0 1 * * *', timeZone: 'Europe/Nowhere' }, home: { cron: '0 2 * * *' } }
  const jobs = new Map(Object.entries(schedules).map(([name, spec]) => [name, { name, spec }]))
  const dueTimes = new Map([
    [dueTimer('abroad'), Date.parse('2030-01-01T01:00:00Z')],
    [dueTimer('home'), Date.parse('2030-01-01T02:00:00Z')],
  ])
  const replica = {
    admin: { timers: () => [...dueTimes].map(([key, dueMs]) => ({ key, dueMs })) },
    timesOf: (key: string) => [dueTimes.get(key)],
  }
  const untilMs = Date.parse('2030-01-03T00:00:00Z')

  const next = nextTimes(replica as never, { jobs } as never, { untilMs, limit: 9, isSelected: () => true })

  equal(
    next.map(({ job }) => job),
    ['abroad', 'home', 'home'],
  )
})

test.run()
