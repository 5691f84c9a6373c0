// Tests the events that report whether a replica participates in its group. The tests control the clock.

import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import type { Incarnation } from '../../model/identity.ts'
import type { Clock } from '../../ports/clock.ts'
import { counter } from '../cluster.test-support.ts'
import { systemClock } from '../open/clock.ts'
import { openReplica } from '../open/open-replica.ts'
import { outageWarningMs } from '../runtime.ts'
import { Participation } from './participation.ts'

const test = suite('participation')

const ring = { nodeid: 1, seq: 1n }
const view = {
  type: 'view',
  members: [{ nodeid: 1, pid: 1 }],
  left: [],
  ring,
  nodeids: [1],
  cause: 'ring',
  quorate: null,
} as const
const ballot = { number: 1, nodeid: 2, incarnation: 5 as Incarnation }

// The epoch's base is 10, so its first entry has index 11.
const adopted = { notice: 'adopted', ballot, base: 10 } as const
const left = { notice: 'left', ballot } as const
const catchingUp = { notice: 'catching-up', from: 1, to: 10, bytes: 100 } as const
const obstacle = { reason: 'no-quorum', missing: [2, 3] } as const

function setUp() {
  const published: string[] = []
  const current: unknown[] = []
  let fire: (() => void) | null = null
  const clock: Clock = {
    monotonicMs: () => 0,
    wallMs: () => 0,
    setTimer(_, callback) {
      fire = callback
      return () => {
        fire = null
      }
    },
  }

  const participation = new Participation({
    clock,
    timeouts: () => ({ noQuorumMs: 1000 }),
    self: () => ({ nodeid: 1, pid: 1 }),
    installedBallot: () => undefined,
    isRetired: () => false,
    isTransitional: () => false,
    fetched: () => ({ bytes: 0, donor: null }),
    publish(name, event) {
      published.push(name)
      if (name === 'current') current.push(event)
    },
    // These two callbacks are not events, which is why their labels are in parentheses.
    onQuorumLost: () => published.push('(reads fail)'),
    onPrimary: () => published.push('(ready)'),
  })

  const expireGracePeriod = (): boolean => {
    const callback = fire
    fire = null
    callback?.()
    return callback !== null
  }

  return { participation, published, current, expireGracePeriod }
}

test('an obstacle is cleared once the replica catches up', () => {
  const { participation } = setUp()

  participation.handleNotice({ notice: 'obstacle', obstacle })
  assert.equal(participation.obstacle, obstacle)

  participation.handleNotice(catchingUp)
  assert.is(participation.obstacle, null)
})

test('an obstacle is cleared once the replica adopts an epoch, even if the epoch cannot commit yet', () => {
  const { participation } = setUp()

  participation.handleNotice({ notice: 'obstacle', obstacle })
  participation.handleNotice(adopted)

  assert.is(participation.obstacle, null)
})

test('after a log was archived, `quorum` is not published before the first entry of the next epoch is applied', () => {
  const { participation, published } = setUp()
  participation.handleView(view)
  participation.handleNotice(adopted)
  participation.handleApplied(11)
  published.length = 0

  participation.handleNotice({ notice: 'archived' })
  participation.handleNotice(adopted)
  assert.is(participation.isPrimary, false)

  participation.handleApplied(11)
  assert.equal(published, ['warning', 'quorum', 'current', '(ready)'])
})

test('`quorum` is published once the first entry of the epoch is applied', () => {
  const { participation, published, expireGracePeriod } = setUp()

  participation.handleView(view)
  participation.handleNotice(adopted)
  participation.handleApplied(10)
  assert.equal(published, ['view'])

  participation.handleApplied(11)
  assert.equal(published, ['view', 'quorum', 'current', '(ready)'])
  assert.not(expireGracePeriod())
})

test('`quorum` is published immediately if a snapshot contained the first entry of the epoch', () => {
  const { participation, published } = setUp()

  participation.handleNotice(catchingUp)
  participation.handleApplied(12)
  assert.not(participation.isPrimary)

  participation.handleNotice(adopted)
  assert.ok(participation.isPrimary)
  assert.equal(published, ['catching-up', 'quorum', 'transfer', 'current', '(ready)'])
})

test('the event `current` names a snapshot only if the replica received one to catch up', () => {
  const { participation, current } = setUp()

  participation.handleNotice(catchingUp)
  participation.handleNotice({ notice: 'restored', index: 9 })
  participation.handleNotice(adopted)
  participation.handleApplied(11)

  participation.handleNotice(left)
  participation.handleNotice(catchingUp)
  participation.handleNotice(adopted)

  assert.equal(current, [
    { index: 11, snapshot: 9 },
    { index: 11, snapshot: null },
  ])
})

test('after noQuorumMs without `primary`, reads fail until the replica is `primary` again', () => {
  const { participation, published, expireGracePeriod } = setUp()

  participation.handleNotice({ notice: 'obstacle', obstacle })
  assert.not(participation.isQuorumLost)

  assert.ok(expireGracePeriod())
  assert.ok(participation.isQuorumLost)
  assert.equal(participation.obstacle, obstacle)
  assert.equal(published, ['no-quorum', '(reads fail)'])

  participation.handleNotice(adopted)
  participation.handleApplied(11)
  assert.not(participation.isQuorumLost)
  assert.is(participation.obstacle, null)
})

test('a replica that does not know the obstacle still publishes `no-quorum`', () => {
  const { participation, published, expireGracePeriod } = setUp()

  participation.handleNotice(adopted)
  participation.handleApplied(11)
  participation.handleNotice(left)
  expireGracePeriod()

  assert.equal(published.slice(-2), ['no-quorum', '(reads fail)'])
})

test('reads wait while the replica catches up', () => {
  const { participation, published, expireGracePeriod } = setUp()

  participation.handleNotice(catchingUp)
  for (let i = 0; i < 5; i++) assert.ok(expireGracePeriod())
  assert.not(participation.isQuorumLost)

  participation.handleView(view)
  assert.ok(expireGracePeriod())
  assert.ok(participation.isQuorumLost)
  assert.equal(published, ['catching-up', 'view', 'no-quorum', '(reads fail)'])
})

for (const interruption of [
  { notice: 'obstacle', obstacle },
  { notice: 'slow-disk', entries: 1, bytes: 1 },
] as const) {
  test(`after '${interruption.notice}', the replica no longer reports that it is catching up, and reads fail`, () => {
    const { participation, expireGracePeriod } = setUp()

    participation.handleNotice(catchingUp)
    participation.handleNotice(interruption)
    expireGracePeriod()

    assert.is(participation.catchingUp, null)
    assert.ok(participation.isQuorumLost)
  })
}

test('a replica that has caught up loses its quorum if the group still commits nothing', () => {
  const { participation, published, expireGracePeriod } = setUp()

  participation.handleNotice(catchingUp)
  participation.handleNotice(adopted)

  assert.is(participation.catchingUp, null)
  assert.ok(expireGracePeriod())
  assert.equal(published, ['catching-up', 'no-quorum', '(reads fail)'])
})

test('`current` is not published again if the replica did not have to catch up', () => {
  const { participation, published } = setUp()
  participation.handleNotice(adopted)
  participation.handleApplied(11)
  participation.handleNotice(left)
  published.length = 0

  participation.handleNotice({ ...adopted, base: 20 })
  participation.handleApplied(21)

  assert.equal(published, ['quorum', '(ready)'])
})

/** Opens only one of two voters. `warn` fires the timer of the process warning. */
async function openAlone() {
  let setWarning: (fire: () => void) => void
  const warning = new Promise<() => void>((resolve) => {
    setWarning = resolve
  })
  const clock: Clock = {
    monotonicMs: () => systemClock.monotonicMs(),
    wallMs: () => systemClock.wallMs(),
    setTimer(delayMs, fire) {
      if (delayMs !== outageWarningMs) return systemClock.setTimer(delayMs, fire)
      setWarning(fire)
      return () => {}
    },
  }

  const transport = new MemoryNetwork({ nodes: [1, 2] }).node(1)
  const timeouts = { noQuorumMs: 50 }
  const options = { machine: counter, group: 'alone', transport, timeouts, clock, voters: [1, 2] }
  const replica = await openReplica(options)
  return { replica, warn: async () => (await warning)(), [Symbol.asyncDispose]: () => replica.close() }
}

test('without a listener for `no-quorum`, a process warning names the missing node', async () => {
  await using alone = await openAlone()
  await alone.replica.once('no-quorum')
  await waitUntil(() => 'missing' in (alone.replica.status.obstacle ?? {}))

  const warned = once(process, 'warning')
  await alone.warn()
  const [warning] = (await warned) as [Error & { code: string }]

  assert.is(warning.code, 'QUORATE_NO_QUORUM')
  assert.match(
    warning.message,
    /^The replica of 'alone' on node 1 waits\. .* start node 2\. If it already runs/,
  )
})

test('with a listener for `no-quorum`, there is no process warning', async () => {
  const warnings: Error[] = []
  const recordWarning = (warning: Error) => void warnings.push(warning)
  process.on('warning', recordWarning)

  await using alone = await openAlone()
  await alone.replica.once('no-quorum')
  alone.replica.on('no-quorum', () => {})
  await alone.warn()
  await sleep(5) // A warning is emitted on the next turn.
  process.off('warning', recordWarning)

  assert.equal(warnings, [])
})

test.run()
