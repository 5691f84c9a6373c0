// A simulation that passes must name the functions that it did not test.

import { mock } from 'node:test'
import { combine, defineMachine } from '@quorate/core'
import { test } from 'uvu'
import { equal, match, ok } from 'uvu/assert'
import { z } from 'zod'
import { simulate } from './simulate.ts'

const small = { nodes: 3, learners: 0, steps: 300 }
const dayMs = 86_400_000

function bug(): void {
  throw new TypeError('a bug')
}

const leases = defineMachine({
  name: 'leases',
  version: 1,
  settings: z.object({ ttlMs: z.int().default(dayMs) }),
  initial: () => ({}),
  timers: { expire: bug, soon() {} },
  effects: { notify: { done: bug } },
  reducers: {
    grant({ settings }, _, ctx) {
      ctx.schedule('lease', { ttlMs: settings.ttlMs }, 'expire')
      ctx.schedule('soon', { afterMs: 0 }, 'soon')
      ctx.start('notify', 'notify')
    },
    revoke: bug,
  },
  onSettings: bug,
  onMembership() {},
})

const v1 = defineMachine({ name: 'pair', version: 1, initial: () => ({}), reducers: { a() {}, b() {} } })
const v2 = defineMachine({ ...v1.definition, version: 2, previous: v1, migrate: () => ({}) })

let printed: string[] = []

test.before.each(() => {
  printed = []
  mock.method(console, 'log', (line: string) => printed.push(line))
})

test.after.each(() => mock.restoreAll())

test('simulate lists the functions that never ran, and names the options that run them', () => {
  const { neverRan } = simulate(leases, { ...small, seeds: 3, client: ({ submit }) => submit('grant') })

  equal(neverRan, ['command $settings', 'command revoke', 'effect notify', 'timer expire'])
  match(printed.join('\n'), /effect notify, timer expire\n.*perform or check/)
})

test('the functions of a combined machine are listed with their part', () => {
  const machine = combine({ name: 'all', version: 1, parts: { pair: v1 } })
  const { neverRan } = simulate(machine, {
    ...small,
    seeds: 3,
    client: ({ submit }) => submit('pair/a'),
  })

  equal(neverRan, ['command pair/b'])
})

test('nothing is printed if each function ran in some seed', () => {
  let runs = 0
  const { neverRan } = simulate(v1, {
    ...small,
    seeds: 4,
    beforeRun: () => runs++,
    client: ({ submit }) => submit(runs <= 2 ? 'a' : 'b'),
  })

  equal([neverRan, printed], [[], []])
})

const playVersions = (upgrade: boolean) =>
  simulate(v2, {
    ...small,
    seeds: 2,
    upgrade,
    previous: { client: ({ submit }) => submit('a') },
    client: ({ submit }) => submit('b'),
  })

test('migrate is listed if no seed played an upgrade', () => {
  ok(playVersions(false).neverRan?.includes('migrate'))
})

test('a function that ran only in the previous version is listed', () => {
  equal(playVersions(true).neverRan, ['command a'])
})

test.run()
