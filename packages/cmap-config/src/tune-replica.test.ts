// Most tests here use a fake replica with two limits and one timeout.

import { setTimeout as sleep } from 'node:timers/promises'
import { defineMachine, MemoryDisk, MemoryNetwork, openReplica } from '@quorate/core'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { ConfigProblem } from './live-config/problems.ts'
import { MemoryMap } from './memory-map.ts'
import { type TuneReplicaOptions, tuneReplica } from './tune-replica.ts'

type Bounds = Record<string, number>

class FakeReplica {
  readonly admin = this
  readonly status: { group: string; ended: Error | null } = { group: 'counter', ended: null }
  readonly opened: { limits: Bounds; timeouts: Bounds } = {
    limits: { open: 10, room: 100 },
    timeouts: { tickMs: 5 },
  }
  bounds = structuredClone(this.opened)
  calls = 0

  tune(changes: { limits?: object; timeouts?: object }): void {
    this.calls += 1
    const next = structuredClone(this.bounds)

    for (const part of ['limits', 'timeouts'] as const) {
      for (const [name, value] of Object.entries(changes[part] ?? {})) {
        if (!(name in this.opened[part])) throw new Error(`there is no ${part}.${name}`)
        next[part][name] = value ?? (this.opened[part][name] as number)
      }
    }

    if ((next.limits['open'] as number) > (next.limits['room'] as number)) {
      throw new Error('room is too small')
    }

    this.bounds = next
  }
}

async function open(entries: Record<string, string | number> = {}, options: TuneReplicaOptions = {}) {
  const map = new MemoryMap(entries)
  const replica = new FakeReplica()
  const problems: ConfigProblem[] = []
  const tuning = await tuneReplica(replica, map, {
    ...options,
    warning: (found) => void problems.push(...found),
  })

  const change = async (changed: Record<string, string | number | undefined>): Promise<void> => {
    map.change(changed)
    await sleep(0)
  }

  await sleep(0)
  return { map, replica, tuning, problems, change }
}

test('limits and timeouts follow the map at startup, when keys change and when keys are deleted', async () => {
  const { replica, problems, change } = await open({ 'quorate.counter.limits.open': '20' })

  assert.equal(replica.bounds, { limits: { open: 20, room: 100 }, timeouts: { tickMs: 5 } })

  await change({ 'quorate.counter.limits.open': 30, 'quorate.counter.timeouts.tickMs': 7 })
  assert.equal(replica.bounds, { limits: { open: 30, room: 100 }, timeouts: { tickMs: 7 } })

  await change({ 'quorate.counter.limits.open': undefined })
  assert.equal(replica.bounds, { limits: { open: 10, room: 100 }, timeouts: { tickMs: 7 } })
  assert.equal(problems, [])
})

test('a real replica follows the map', async () => {
  await using replica = await openReplica({
    machine: defineMachine({ name: 'counter', version: 1, initial: () => ({}), reducers: {} }),
    group: 'counter',
    voters: [1],
    transport: new MemoryNetwork({ nodes: [1] }).node(1),
    storage: new MemoryDisk().open(),
    limits: { batchCommandsMax: 32 },
  })
  const key = 'quorate.counter.limits.batchCommandsMax'
  const map = new MemoryMap({ [key]: 64 })

  await using tuning = await tuneReplica(replica, map)
  assert.equal(tuning.problems, [])
  assert.is(replica.admin.bounds.limits.batchCommandsMax, 64)

  map.change({ [key]: undefined })
  await waitUntil(() => replica.admin.bounds.limits.batchCommandsMax === 32, 'the original limit is restored')
})

test('keys of other groups are ignored', async () => {
  const { replica } = await open({ 'quorate.counters.limits.open': 20, 'quorate.limits.open': 20 })
  assert.equal(replica.bounds, replica.opened)
})

test('another prefix can be used, with or without the final dot', async () => {
  for (const prefix of ['tuning.counter', 'tuning.counter.']) {
    const entries = { 'tuning.counter.limits.open': 20, 'tuning.counter.limits.opne': 20 }

    const { replica, problems } = await open(entries, { prefix })

    assert.is(replica.bounds.limits['open'], 20)
    assert.equal(
      problems.map(({ key }) => key),
      ['tuning.counter.limits.opne'],
    )
  }
})

const createReplicaIn = (group: string): FakeReplica =>
  Object.assign(new FakeReplica(), { status: { group, ended: null } })

for (const group of ['a b', 'zähler', 'a"b', 'a=1', 'two\nlines']) {
  test(`a group named ${JSON.stringify(group)} cannot be part of a key, and the error says what to do`, async () => {
    const map = new MemoryMap({ 'quorate.other.limits.open': 20 })

    const error: Error = await tuneReplica(createReplicaIn(group), map).catch((failure) => failure)
    assert.is(error.name, 'RangeError')
    assert.ok(error.message.includes(`"quorate.${group}."`), error.message)
    assert.match(error.message, '3 to 255 characters of A-Z, a-z, 0-9 and ._-/:')
    assert.match(error.message, "{ prefix: 'quorate.NAME' }")
    assert.is(map.trackings, 0)

    const replica = createReplicaIn(group)
    await tuneReplica(replica, map, { prefix: 'quorate.other' })
    assert.is(replica.bounds.limits['open'], 20)
  })
}

test('a prefix that is too long for a key is rejected', async () => {
  const prefix = 'k'.repeat(250)

  const error: Error = await tuneReplica(new FakeReplica(), new MemoryMap(), { prefix }).catch(
    (failure) => failure,
  )

  assert.is(error.name, 'RangeError')
})

for (const group of ['a:b/c-d_e.F0', 'a.', 'g'.repeat(127)]) {
  test(`a group named ${group} can be part of a key`, async () => {
    const replica = createReplicaIn(group)

    await tuneReplica(replica, new MemoryMap({ [`quorate.${group}.limits.open`]: 20 }))

    assert.is(replica.bounds.limits['open'], 20)
  })
}

test('a value that is not a number is reported, and the current value stays', async () => {
  const { replica, problems, change } = await open({ 'quorate.counter.limits.open': 20 })

  await change({ 'quorate.counter.limits.open': 'many', 'quorate.counter.timeouts.tickMs': 7 })

  assert.equal(replica.bounds, { limits: { open: 20, room: 100 }, timeouts: { tickMs: 7 } })
  assert.equal(problems, [{ key: 'quorate.counter.limits.open', reason: 'expected a whole number' }])
})

test('a limit that the replica rejects is reported once, and other limits are set', async () => {
  const { replica, problems, change } = await open({
    'quorate.counter.limits.opne': 20,
    'quorate.counter.limits.open': 20,
  })

  assert.is(replica.bounds.limits['open'], 20)

  const problem = { key: 'quorate.counter.limits.opne', reason: 'there is no limits.opne' }
  assert.equal(problems, [problem])

  await change({ 'quorate.counter.timeouts.tickMs': 9 })
  assert.is(replica.bounds.timeouts['tickMs'], 9)
  assert.equal(problems, [problem])

  await change({ 'quorate.counter.limits.opne': undefined })
  assert.equal(problems, [problem])
})

test('limits that depend on each other can change together, or one after the other', async () => {
  const { replica, problems, change } = await open()

  await change({ 'quorate.counter.limits.open': 1000, 'quorate.counter.limits.room': 1000 })
  assert.equal(replica.bounds.limits, { open: 1000, room: 1000 })

  await change({ 'quorate.counter.limits.open': 2000 })
  assert.equal(replica.bounds.limits, { open: 1000, room: 1000 })
  assert.is(problems.length, 1)

  await change({ 'quorate.counter.limits.room': 2000 })
  assert.equal(replica.bounds.limits, { open: 2000, room: 2000 })
  assert.is(problems.length, 1)
})

test('limits that depend on each other are set together, even if a third one is rejected', async () => {
  const key = (name: string): string => `quorate.counter.limits.${name}`

  const { replica, problems, change } = await open({
    [key('opne')]: 1,
    [key('open')]: 500,
    [key('room')]: 500,
  })

  assert.equal(replica.bounds.limits, { open: 500, room: 500 })

  await change({ [key('room')]: 50, [key('open')]: 5 })
  assert.equal(replica.bounds.limits, { open: 5, room: 50 })

  await change({ [key('open')]: undefined, [key('room')]: undefined })
  assert.equal(replica.bounds, replica.opened)
  assert.equal(
    problems.map((problem) => problem.key),
    [key('opne')],
  )
})

test('after its key was deleted, a limit is restored as soon as the other limits allow it', async () => {
  const { replica, change } = await open({
    'quorate.counter.limits.open': 500,
    'quorate.counter.limits.room': 500,
  })

  await change({ 'quorate.counter.limits.room': undefined })
  assert.equal(replica.bounds.limits, { open: 500, room: 500 })

  await change({ 'quorate.counter.limits.open': 50 })
  assert.equal(replica.bounds.limits, { open: 50, room: 100 })
})

test('after a key was deleted, the application can change the limit itself', async () => {
  const { replica, change } = await open({ 'quorate.counter.limits.open': 20 })

  await change({ 'quorate.counter.limits.open': undefined })
  replica.admin.tune({ limits: { open: 33 } })
  await change({ 'quorate.counter.timeouts.tickMs': 9 })

  assert.is(replica.bounds.limits['open'], 33)
})

test('without a handler, a rejected limit is emitted as a process warning', async () => {
  const warned = new Promise<Error & { code?: string }>((resolve) => process.once('warning', resolve))

  await tuneReplica(new FakeReplica(), new MemoryMap({ 'quorate.counter.limits.opne': 5 }))
  const { message, code } = await warned

  assert.is(code, 'QUORATE_TUNING_REJECTED')
  assert.match(message, /quorate\.counter\.limits\.opne: there is no limits\.opne/)
})

test('tuning stops after `close`, or once the replica has stopped', async () => {
  const { map, replica, change, tuning } = await open()

  replica.status.ended = new Error('closed')
  const { calls } = replica
  await change({ 'quorate.counter.limits.open': 20 })
  assert.is(replica.calls, calls)
  assert.is(map.trackings, 0)

  await tuning.close()

  const other = await open()
  await other.tuning.close()
  await other.change({ 'quorate.counter.limits.open': 20 })
  assert.equal(other.replica.bounds, other.replica.opened)
})

test.run()
