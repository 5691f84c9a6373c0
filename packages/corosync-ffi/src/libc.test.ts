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
  const first = copyMemory(addressOf(source), 3)
  const second = copyMemory(addressOf(source), 3)

  first.fill(0)

  is(second.toString(), 'abc')
  not.equal(addressOf(first), addressOf(second))
})

test('a length of 0 reads nothing, whatever the address is', () => {
  equal([copyMemory(0n, 0).length, copyUint32s(0n, 0).length], [0, 0])
})

test("numbers are read in the host's byte order", () => {
  const source = Uint32Array.of(1, 2 ** 32 - 1, 3)
  equal(copyUint32s(addressOf(source), 3), source)
})

test.run()
