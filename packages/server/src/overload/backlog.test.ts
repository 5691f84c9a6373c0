import type { QuorateError } from '@quorate/core'
import { test } from 'uvu'
import { equal, is, throws } from 'uvu/assert'
import { Backlog, type Holder } from './backlog.ts'

function open() {
  const lost: string[] = []
  const holder = (name: string): Holder => ({ client: name.charAt(0), disconnect: () => lost.push(name) })
  return { backlog: new Backlog(800_000), lost, holder }
}

test('the client with the most bytes loses the connections that have made no progress for longest', () => {
  const { backlog, lost, holder } = open()
  const reading = holder('a1')
  backlog.set(holder('b1'), 200_000)
  backlog.set(reading, 150_000)
  for (const name of ['a2', 'a3', 'a4']) backlog.set(holder(name), 150_000)
  backlog.set(reading, 150_000)
  equal(lost, [])
  backlog.set(holder('c1'), 10_000)
  equal([lost, backlog.bytes], [['a2'], 660_000])
})

test('a new gRPC call survives a flood of long requests from its address', () => {
  const { backlog, lost, holder } = open()
  backlog.set(holder('a call'), 8_500)
  for (const name of ['a1', 'a2', 'a3', 'a4']) backlog.set(holder(name), 200_000)
  equal(lost, ['a1'])
})

test('an answer that many connections share counts once, until the last has sent it', () => {
  const { backlog, lost, holder } = open()
  const response = Buffer.alloc(100_000)
  const holders = Array.from({ length: 50 }, () => holder('a'))
  for (const each of holders) backlog.set(each, 0, response)
  for (const each of holders) {
    is(backlog.bytes, 100_000)
    backlog.delete(each)
  }
  equal([lost, backlog.bytes], [[], 0])
})

test('a response may be longer than the limit, but only one at a time', () => {
  const { backlog, lost, holder } = open()
  backlog.set(holder('a1'), 0, Buffer.alloc(5_000_000))
  equal(lost, [])
  backlog.set(holder('a2'), 5_000_000)
  equal(lost, ['a1'])
})

/** Reserves until the client is rejected. Returns the functions that give the bytes back. */
function reserveAll(backlog: Backlog, name: (count: number) => string): (() => void)[] {
  const giveBacks: (() => void)[] = []
  throws(
    () => {
      while (giveBacks.length < 1_000) giveBacks.push(backlog.reserve(name(giveBacks.length), 1_000))
    },
    (error: QuorateError) => error.code === 'Overloaded',
  )
  return giveBacks
}

test('a client can reserve half of what is free, and so can all users together', () => {
  const { backlog } = open()
  const reserved = [
    (count: number) => `identity user:${count}`,
    () => 'identity ann',
    () => 'identity bob',
  ].map((name) => reserveAll(backlog, name))
  equal(
    reserved.map(({ length }) => length),
    [300, 150, 75],
  )
  for (const giveBack of reserved.flat()) giveBack()
  is(backlog.bytes, 0)
})

test('reservations, responses and old states share one limit', () => {
  const { backlog, lost, holder } = open()
  backlog.pin(holder('a backup'), 400_000)
  backlog.set(holder('b1'), 200_000)
  is(backlog.countActive('a', 0, 0), 0)
  reserveAll(backlog, () => 'c')
  equal([lost, backlog.bytes], [['a backup'], 500_000])
})

test('a short request does not count, so it never costs its connection', () => {
  const { backlog, holder } = open()
  backlog.set(holder('a1'), 500)
  is(backlog.bytes, 0)
})

test.run()
