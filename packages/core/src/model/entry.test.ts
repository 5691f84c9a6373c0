import { createHash } from 'node:crypto'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { digestOf } from '../digest.ts'
import { type Chain, chainAfter, emptyChain } from './entry.ts'

const test = suite('chain')
const payload = (text: string): Uint8Array => new TextEncoder().encode(text)
const buildChain = (...payloads: readonly string[]): Chain =>
  payloads.reduce((chain, text) => chainAfter(chain, payload(text)), emptyChain)

/** Computes `digestOf` in another way, with BigInt. */
function lowest53Bits(bytes: Uint8Array): number {
  const first64 = createHash('sha256').update(bytes).digest().readBigUInt64BE()
  return Number(BigInt.asUintN(53, first64))
}

function countDifferentBits(a: number, b: number): number {
  return (BigInt(a) ^ BigInt(b)).toString(2).replaceAll('0', '').length
}

test('the digest is 53 bits of SHA-256', () => {
  for (let i = 0; i < 1000; i++) {
    const bytes = payload(`bytes ${i}`)
    assert.is(digestOf(bytes), lowest53Bits(bytes))
    assert.is(digestOf(`bytes ${i}`), lowest53Bits(bytes))
  }
})

test('digests and chains never change, because logs contain them', () => {
  assert.is(digestOf(new Uint8Array(0)), 4719389940915220)
  assert.is(buildChain('a'), 8939676047442063)
  assert.is(buildChain('a', 'b'), 4875641886762144)
  assert.is(buildChain('a', 'b', 'c'), 4902334247009441)
})

test('logs with the same entries in another order have different chains', () => {
  assert.is.not(buildChain('a', 'b'), buildChain('b', 'a'))
  assert.is.not(buildChain('a', 'b', 'c', 'd'), buildChain('a', 'c', 'b', 'd'))
  assert.is.not(buildChain('a', 'a'), buildChain('a'))
})

test('a chain has 53 bits, and depends on each bit of the previous chain', () => {
  for (let bit = 0; bit < 53; bit++) {
    const changed = chainAfter((2 ** bit) as Chain, payload('entry'))
    assert.ok(Number.isSafeInteger(changed) && changed >= 0)
    assert.ok(countDifferentBits(changed, chainAfter(emptyChain, payload('entry'))) > 8)
  }
})

test('appending the same entry to different chains gives different chains', () => {
  const after = new Set<number>()

  for (let i = 0; i < 20_000; i++) after.add(chainAfter((i * 2 ** 20) as Chain, payload('entry')))

  assert.is(after.size, 20_000)
})

test('entries with equal payloads have different chains', () => {
  const seen = new Set<Chain>()
  let chain = emptyChain

  for (let i = 0; i < 20_000; i++) {
    chain = chainAfter(chain, payload(`${i % 3}`))
    seen.add(chain)
  }

  assert.is(seen.size, 20_000)
})

test.run()
