import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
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

test('an answer may be longer than the limit, but only a few at a time', () => {
  const { backlog, lost, holder } = open()
  for (const name of ['a1', 'a2', 'a3', 'a4']) backlog.set(holder(name), 0, Buffer.alloc(5_000_000))
  equal(lost, [])
  backlog.set(holder('a5'), 0, Buffer.alloc(5_000_000))
  equal(lost, ['a1', 'a2'])
})

test('a short request does not count, so it never costs its connection', () => {
  const { backlog, holder } = open()
  backlog.set(holder('a1'), 500)
  is(backlog.bytes, 0)
})

test.run()
