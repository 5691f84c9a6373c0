import type { QuorateError } from '@quorate/core'
import { test } from 'uvu'
import { equal, is, throws } from 'uvu/assert'
import { CallMemory, type Holder } from './call-memory.ts'

/**
 * Creates a limit of 800 kB, of which calls can reserve 600 kB and the running calls of identities can take
 * 50 kB. A holder belongs to the client named by its first letter, so 'a1' and 'a2' are connections of 'a'.
 */
function createMemory() {
  const disconnected: string[] = []
  const holder = (name: string): Holder => ({
    client: name.charAt(0),
    disconnect: () => disconnected.push(name),
  })
  return { memory: new CallMemory(800_000), disconnected, holder }
}

test('the client with the most bytes loses the connections that have been stalled the longest', () => {
  const { memory, disconnected, holder } = createMemory()
  const reading = holder('a1')

  memory.set(holder('b1'), 200_000)
  memory.set(reading, 150_000)
  for (const name of ['a2', 'a3', 'a4']) memory.set(holder(name), 150_000)

  // a1 makes progress, which leaves a2 as the connection of 'a' that has been stalled the longest.
  memory.set(reading, 150_000)
  equal(disconnected, [])

  memory.set(holder('c1'), 10_000)
  equal([disconnected, memory.bytes], [['a2'], 660_000])
})

test('a new gRPC call survives a flood of long requests from its address', () => {
  const { memory, disconnected, holder } = createMemory()

  memory.set(holder('a call'), 8_500)
  for (const name of ['a1', 'a2', 'a3', 'a4']) memory.set(holder(name), 200_000)

  equal(disconnected, ['a1'])
})

test('a shared response counts once, until the last connection has sent it', () => {
  const { memory, disconnected, holder } = createMemory()
  const response = Buffer.alloc(100_000)
  const holders = Array.from({ length: 50 }, () => holder('a'))

  for (const connection of holders) memory.set(connection, 0, response)
  for (const connection of holders) {
    is(memory.bytes, 100_000)
    memory.delete(connection)
  }

  equal([disconnected, memory.bytes], [[], 0])
})

test('a response may be longer than the limit, but only one at a time', () => {
  const { memory, disconnected, holder } = createMemory()

  memory.set(holder('a1'), 0, Buffer.alloc(5_000_000))
  equal(disconnected, [])

  memory.set(holder('a2'), 5_000_000)
  equal(disconnected, ['a1'])
})

/** Reserves memory until the client is rejected, and returns the functions that release it. */
function reserveAll(memory: CallMemory, name: (count: number) => string): (() => void)[] {
  const releases: (() => void)[] = []

  throws(
    () => {
      while (releases.length < 1_000) releases.push(memory.reserve(name(releases.length), 1_000))
    },
    (error: QuorateError) => error.code === 'Overloaded',
  )

  return releases
}

test('a client can reserve half of what is free, and so can all users together', () => {
  const { memory } = createMemory()

  const reserved = [
    (count: number) => `identity user:${count}`,
    () => 'identity ann',
    () => 'identity bob',
  ].map((name) => reserveAll(memory, name))

  // The users take half of the 600 kB, Ann takes half of the rest, and Bob half of what she leaves.
  equal(
    reserved.map(({ length }) => length),
    [300, 150, 75],
  )

  for (const release of reserved.flat()) release()
  is(memory.bytes, 0)
})

test('reservations, responses and old states share one limit', () => {
  const { memory, disconnected, holder } = createMemory()

  memory.pin(holder('a backup'), 400_000)
  memory.set(holder('b1'), 200_000)

  // A pinned state never counts as making progress.
  is(memory.countActive('a', 0, 0), 0)

  // Client 'c' reserves 300 kB, which fits next to b1 only without the backup.
  reserveAll(memory, () => 'c')
  equal([disconnected, memory.bytes], [['a backup'], 500_000])
})

/**
 * Starts calls of 1 kB until the client must wait, which is after 25 calls, or half of the pool. Returns the
 * functions that finish them.
 */
function runAll(memory: CallMemory, client: string): (() => void)[] {
  const finishers: (() => void)[] = []
  while (memory.mayRun(client)) finishers.push(memory.countRunning(client, 1_000))
  return finishers
}

test('running calls count toward the limit, and leave less for responses', () => {
  const { memory, disconnected, holder } = createMemory()

  for (const name of ['a1', 'a2']) memory.set(holder(name), 395_000)
  const finishers = runAll(memory, 'identity ann')
  equal([disconnected, memory.bytes], [['a1'], 420_000])

  for (const finish of finishers) finish()
  is(memory.bytes, 395_000)
})

test('short calls keep their room when streams have reserved all that they can', () => {
  const { memory } = createMemory()

  for (let count = 0; count < 20; count++) reserveAll(memory, () => `identity ${count}`)

  is(memory.bytes, 600_000)
  is(runAll(memory, 'identity 0').length, 25)
})

test('unauthenticated calls that run over budget take nothing from other clients', () => {
  const { memory, disconnected, holder } = createMemory()

  memory.set(holder('a1'), 400_000)
  for (let count = 0; count < 1_000; count++) memory.countRunning(`address ${count}`, 10_000)

  equal([disconnected, runAll(memory, 'identity ann').length], [[], 25])
})

test('a short request is not counted, so it never causes a disconnect', () => {
  const { memory, holder } = createMemory()

  memory.set(holder('a1'), 500)

  is(memory.bytes, 0)
})

test.run()
