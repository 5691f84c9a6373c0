import { test } from 'uvu'
import { equal, is, not } from 'uvu/assert'
import { addressOf, copyMemory, copyUint32s } from './libc.ts'

test('a copy contains the bytes and has its own memory', () => {
  const source = Buffer.from('hello world')

  const copy = copyMemory(addressOf(source) + 6n, 5)
  is(copy.toString(), 'world')

  source.fill(0)
  is(copy.toString(), 'world')
})

test('two copies share no memory', () => {
  const source = Buffer.from('abc')
  const one = copyMemory(addressOf(source), 3)
  const other = copyMemory(addressOf(source), 3)

  one.fill(0)

  is(other.toString(), 'abc')
  not.equal(addressOf(one), addressOf(other))
})

test('a length of 0 reads nothing, whatever the address is', () => {
  equal([copyMemory(0n, 0).length, copyUint32s(0n, 0).length], [0, 0])
})

test('numbers have the byte order of this host', () => {
  const source = Uint32Array.of(1, 2 ** 32 - 1, 3)
  equal(copyUint32s(addressOf(source), 3), source)
})

test.run()
