// Tests that a replica's lasting warnings appear in its node's problems and metrics.

import type { Status } from '@quorate/client'
import { defineMachine, type Machine } from '@quorate/core'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, match, not } from 'uvu/assert'
import { patientLimits } from '../../counter.test-support.ts'
import { DevGroup, type DevOptions } from '../../node/dev-group.ts'
import { defineService } from '../../service/define-service.ts'

let externalCount = 0
let isFixed = false

function fail(): never {
  throw new Error('secret')
}

const v1 = defineMachine({
  name: 'buggy',
  version: 1,
  initial: () => ({ value: 0 }),
  timers: { fail },
  reducers: {
    differ(state) {
      state.value = isFixed ? 0 : ++externalCount
    },
    schedule(_, __: undefined, ctx) {
      ctx.schedule('fail', { afterMs: 0 }, 'fail')
    },
  },
})

type Group = DevGroup<typeof v1>

const routes = (): void => {}

const open = (options: DevOptions = {}): Promise<Group> =>
  DevGroup.open(defineService({ machine: v1, routes }), { log: null, limits: patientLimits, ...options })

/** Waits until node 3 lists a problem, or no longer lists it. */
async function untilProblem(group: Group, code: string, isListed = true): Promise<Status> {
  return waitUntil(async () => {
    const status: Status = (await group.node(3).app.inject('/queries/admin/status')).json().result
    return status.problems.some((problem) => problem.code === code) === isListed && status
  }, code)
}

async function restart(group: Group, nodeid: number, machine: Machine = v1): Promise<void> {
  await group.crash(nodeid)
  await group.restart(nodeid, defineService({ machine, routes }))
  await group.node(nodeid).replica.ready()
}

const defineV2 = (migrate: () => object, reducers = {}): Machine =>
  defineMachine({ name: 'buggy', version: 2, previous: v1, initial: () => ({}), migrate, reducers })

test('diverged states are a critical problem until they agree', async () => {
  await using group = await open({ optionsOf: () => ({ storage: undefined }) })
  const { replica, app } = group.node(3)

  await replica.submit.differ()
  // Replicas compare their states in each new epoch.
  await group.crash(1)
  is((await untilProblem(group, 'states-differ')).standing.ok, false)
  await waitUntil(
    () =>
      group
        .node(3)
        .service.status.nodes.map((node) => node.availability)
        .join() === 'silent,halted,halted',
  )

  const { body } = await app.inject('/metrics')
  match(body, /^quorate_problems\{code="states-differ",critical="true",node="\d"\} 1$/m)
  match(body, 'quorate_warnings_total{notice="states-differ"} 1')
  equal([(await app.inject('/healthz')).statusCode, (await app.inject('/readyz')).statusCode], [503, 503])

  // The empty node replays the log, and so the voters agree again once node 2 has done the same.
  isFixed = true
  await group.restart(1)
  await group.node(1).replica.ready()
  await restart(group, 2)
  await group.node(2).replica.ready()
  await untilProblem(group, 'states-differ', false)
})

test('a timer or leader that throws is reported without quoting its error', async () => {
  await using group = await open()

  await group.node(1).replica.submit.schedule(undefined)
  group.node(1).replica.whileLeading(fail)
  await untilProblem(group, 'machine-failed')

  not.match(JSON.stringify(await untilProblem(group, 'leading-failed')), 'secret')
})

test('an upgrade is blocked first by mismatched builds, and then by a failing migration', async () => {
  await using group = await open()

  for (const nodeid of [1, 2]) await restart(group, nodeid, defineV2(fail))
  await restart(group, 3, defineV2(fail, { other() {} }))
  await untilProblem(group, 'upgrade-blocked')

  await restart(group, 3, defineV2(fail))
  await untilProblem(group, 'migration-failed')
  await untilProblem(group, 'upgrade-blocked', false)
})

test.run()
