import type { QuorateError } from '@quorate/core'
import { test } from 'uvu'
import { equal, is, throws } from 'uvu/assert'
import { CallMemory, type Holder } from './call-memory.ts'

function open() {
  const lost: string[] = []
  const holder = (name: string): Holder => ({ client: name.charAt(0), disconnect: () => lost.push(name) })
  return { memory: new CallMemory(800_000), lost, holder }
}

test('the client with the most bytes loses the connections that have made no progress for longest', () => {
  const { memory, lost, holder } = open()
  const reading = holder('a1')

  memory.set(holder('b1'), 200_000)
  memory.set(reading, 150_000)
  for (const name of ['a2', 'a3', 'a4']) memory.set(holder(name), 150_000)
  memory.set(reading, 150_000)
  equal(lost, [])

  memory.set(holder('c1'), 10_000)
  equal([lost, memory.bytes], [['a2'], 660_000])
})

test('a new gRPC call survives a flood of long requests from its address', () => {
  const { memory, lost, holder } = open()

  memory.set(holder('a call'), 8_500)
  for (const name of ['a1', 'a2', 'a3', 'a4']) memory.set(holder(name), 200_000)

  equal(lost, ['a1'])
})

test('an answer that many connections share counts once, until the last has sent it', () => {
  const { memory, lost, holder } = open()
  const response = Buffer.alloc(100_000)
  const holders = Array.from({ length: 50 }, () => holder('a'))

  for (const each of holders) memory.set(each, 0, response)
  for (const each of holders) {
    is(memory.bytes, 100_000)
    memory.delete(each)
  }

  equal([lost, memory.bytes], [[], 0])
})

test('a response may be longer than the limit, but only one at a time', () => {
  const { memory, lost, holder } = open()

  memory.set(holder('a1'), 0, Buffer.alloc(5_000_000))
  equal(lost, [])

  memory.set(holder('a2'), 5_000_000)
  equal(lost, ['a1'])
})

/** Reserves until the client is rejected. Returns the functions that give the bytes back. */
function reserveAll(memory: CallMemory, name: (count: number) => string): (() => void)[] {
  const giveBacks: (() => void)[] = []

  throws(
    () => {
      while (giveBacks.length < 1_000) giveBacks.push(memory.reserve(name(giveBacks.length), 1_000))
    },
    (error: QuorateError) => error.code === 'Overloaded',
  )

  return giveBacks
}

test('a client can reserve half of what is free, and so can all users together', () => {
  const { memory } = open()

  const reserved = [
    (count: number) => `identity user:${count}`,
    () => 'identity ann',
    () => 'identity bob',
  ].map((name) => reserveAll(memory, name))

  equal(
    reserved.map(({ length }) => length),
    [300, 150, 75],
  )

  for (const giveBack of reserved.flat()) giveBack()
  is(memory.bytes, 0)
})

test('reservations, responses and old states share one limit', () => {
  const { memory, lost, holder } = open()

  memory.pin(holder('a backup'), 400_000)
  memory.set(holder('b1'), 200_000)
  is(memory.countActive('a', 0, 0), 0)

  reserveAll(memory, () => 'c')
  equal([lost, memory.bytes], [['a backup'], 500_000])
})

/** Starts short calls until the client must wait. Returns the functions that end them. */
function runAll(memory: CallMemory, client: string): (() => void)[] {
  const ends: (() => void)[] = []
  while (memory.mayRun(client)) ends.push(memory.countRunning(client, 1_000))
  return ends
}

test('running calls count in the limit, and leave less for responses', () => {
  const { memory, lost, holder } = open()

  for (const name of ['a1', 'a2']) memory.set(holder(name), 395_000)
  const ends = runAll(memory, 'identity ann')
  equal([lost, memory.bytes], [['a1'], 420_000])

  for (const end of ends) end()
  is(memory.bytes, 395_000)
})

test('short calls keep their room when streams have reserved all that they can', () => {
  const { memory } = open()

  for (let count = 0; count < 20; count++) reserveAll(memory, () => `identity ${count}`)

  is(memory.bytes, 600_000)
  is(runAll(memory, 'identity 0').length, 25)
})

test('calls that strangers run without room take nothing from others', () => {
  const { memory, lost, holder } = open()

  memory.set(holder('a1'), 400_000)
  for (let count = 0; count < 1_000; count++) memory.countRunning(`address ${count}`, 10_000)

  equal([lost, runAll(memory, 'identity ann').length], [[], 25])
})

test('a short request does not count, so it never costs its connection', () => {
  const { memory, holder } = open()

  memory.set(holder('a1'), 500)

  is(memory.bytes, 0)
})

test.run()
