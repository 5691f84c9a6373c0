import { setImmediate as turn } from 'node:timers/promises'
import { test } from 'uvu'
import { equal, is, not } from 'uvu/assert'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { MemoryDisk } from '../../in-process/memory-storage.ts'
import type { CronTimes } from '../../machine/cron/cron.ts'
import { defineMachine } from '../../machine/define/define-machine.ts'
import type { CronTimer } from '../../machine/state/timers.ts'
import type { CancelTimer } from '../../ports/clock.ts'
import type { Storage } from '../../ports/storage.ts'
import { systemClock } from '../open/clock.ts'
import { openReplica } from '../open/open-replica.ts'
import { CronSearch } from './search.ts'

const timer = (key: string, timeZone: string, expression = '0 2 * * *'): CronTimer => ({
  key,
  atMs: Number.POSITIVE_INFINITY,
  isTimeOfDay: true,
  isByUser: false,
  postponedMs: null,
  ttlMs: null,
  sequence: 1,
  command: new Uint8Array(),
  cron: { expression, timeZone, missed: 'all', times: [], lastMs: 0, searchedMs: 0, notBeforeMs: 0 },
})

/**
 * Lets one member search for the next times of timers. Returns the keys of the timers for which it submits a
 * result, and of those that it reports as failed.
 *
 * @param isLast true if no other member searches after this one
 */
function search(timers: readonly CronTimer[], isLast: boolean): { submitted: string[]; failed: string[] } {
  const submitted: string[] = []
  const failed: string[] = []
  const member = new CronSearch({
    clock: systemClock,
    timersToSearch: () => timers,
    rank: () => 0,
    isLast: () => isLast,
    submit: (_, found: readonly CronTimes[]) => {
      submitted.push(...found.map(({ key }) => key))
      return new Promise(() => {})
    },
    onFailure: ({ key }) => failed.push(key),
  })

  member.update()
  member.close()
  return { submitted, failed }
}

test('only the last member to search cancels a timer with an unknown time zone', () => {
  const timers = [timer('known', 'Europe/Berlin'), timer('unknown', 'Mars/Olympus')]

  equal(search(timers, false), { submitted: ['known'], failed: [] })
  equal(search(timers, true), { submitted: ['known', 'unknown'], failed: ['unknown'] })
})

test('a timer with an invalid expression is cancelled immediately, because no member could compute its times', () => {
  const timers = [timer('invalid', 'Europe/Berlin', '61 * * * *')]
  equal(search(timers, false), { submitted: ['invalid'], failed: ['invalid'] })
})

/**
 * Creates the second member, which searches only if the first one does not. Calling a function in `waits`
 * fires one of its timeouts. `missing` lists the timers whose next times are needed.
 */
function secondMember(missing: CronTimer[]) {
  const waits = new Set<() => void>()
  const setTimer = (_: number, fire: () => void): CancelTimer => {
    waits.add(fire)
    return () => waits.delete(fire)
  }

  const member = new CronSearch({
    clock: { ...systemClock, setTimer },
    timersToSearch: (max) => missing.slice(0, max),
    rank: () => 1,
    isLast: () => false,
    submit: async (_, found: readonly CronTimes[]) => missing.splice(0, found.length),
    onFailure: () => {},
  })

  return { member, waits }
}

const manyTimers = (): CronTimer[] => Array.from({ length: 500 }, (_, index) => timer(`${index}`, 'UTC'))

test('if the first member does not search, the second waits once, and then searches for all timers', async () => {
  const missing = manyTimers()
  const { member, waits } = secondMember(missing)

  member.update()
  is(missing.length, 500)

  for (const fire of waits) fire()
  await turn()
  is(missing.length, 0)
  is(waits.size, 0)
})

test('the second member waits as long as the first one makes progress', () => {
  const missing = manyTimers()
  const { member, waits } = secondMember(missing)

  member.update()
  const [before] = waits
  member.update()
  equal([...waits], [before])

  // The first member completes 50 timers, which restarts the timeout of the second.
  missing.splice(0, 50)
  member.update()
  is(waits.size, 1)
  not(waits.has(before as () => void))
})

test('a member with newer time zone rules gets its turn, although the first one keeps searching for others', () => {
  const missing = [timer('outdated', 'Europe/Berlin')]
  const { member, waits } = secondMember(missing)
  member.update()
  const before = [...waits]

  missing.unshift(timer('frequent', 'UTC'))
  member.update()

  is(waits.size, 1)
  is([...waits][0], before[0])
})

test('a restarted replica does not cancel a timer before it has a quorum, because another node may know the time zone', async () => {
  const machine = defineMachine({
    name: 'nightly',
    version: 1,
    initial: () => ({}),
    timers: { fire: () => {} },
    reducers: {
      plan: (_state, _, { schedule }) =>
        schedule('a', { cron: '0 2 * * *', timeZone: 'Mars/Olympus' }, 'fire'),
    },
  })

  const network = new MemoryNetwork({ nodes: [1, 2] })
  const disk = new MemoryDisk()
  const open = (nodeid: number, storage: Storage) =>
    openReplica({ machine, group: 'test', voters: [1, 2], transport: network.node(nodeid), storage })
  const replicas = await Promise.all([open(1, disk.open()), open(2, new MemoryDisk().open())])

  await replicas[0].submit.plan()
  await Promise.all(replicas.map((replica) => replica.close()))
  const restarted = await open(1, disk.open())

  // A cancellation would show up as a pending command.
  equal(restarted.status.pending.commands, 0)

  await restarted.close()
})

test.run()
