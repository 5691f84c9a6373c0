import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { test } from 'uvu'
import { is, ok } from 'uvu/assert'
import { chooseGrowthPercent } from './garbage.ts'

const mebibyte = 2 ** 20
const childPath = fileURLToPath(new URL('garbage.test-support.ts', import.meta.url))
const buffersChildPath = fileURLToPath(new URL('garbage-buffers.test-support.ts', import.meta.url))

/** Returns how much a heap with `liveMib` of data grows between two major collections. */
async function measureGrowthMib(liveMib: number, limitMib: number): Promise<number> {
  // The memory reducer and a large young generation would blur the measurement.
  const flags = [`--max-old-space-size=${limitMib}`, '--no-memory-reducer', '--max-semi-space-size=1']
  const args = [...process.execArgv, ...flags, childPath, `${liveMib}`]

  const { stdout } = await promisify(execFile)(process.execPath, args)
  return Number(stdout)
}

test('a small heap grows by much more than half before a major collection', async () => {
  const growthMib = await measureGrowthMib(0, 2_048)

  ok(growthMib > 32, `It grew by ${growthMib} MiB`)
})

test('a heap that has become large does not keep the percentage of a small heap', async () => {
  const growthMib = await measureGrowthMib(150, 2_048)

  // It grows by half, plus whatever is allocated while V8 marks the heap.
  ok(growthMib < 300, `It grew by ${growthMib} MiB`)
})

test('a heap with a limit of 64 MiB is collected before it is full', async () => {
  const growthMib = await measureGrowthMib(10, 64)

  ok(growthMib < 54, `It grew by ${growthMib} MiB`)
})

test('short-lived buffers are freed by minor collections', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, [...process.execArgv, buffersChildPath])

  // There are about 30, but only a few if major collections keep coming first.
  ok(Number(stdout) > 7, `There were ${Number(stdout)} minor collections`)
})

test('a heap may grow by half, or else by 64 MiB but at most an eighth of its limit', () => {
  const percent = (usedMib: number, limitMib: number): number =>
    chooseGrowthPercent(usedMib * mebibyte, limitMib * mebibyte)

  is(percent(1_000, 4_096), 50)
  is(percent(32, 4_096), 200)
  is(percent(32, 256), 100)
  is(percent(32, 64), 50)
})

test.run()
