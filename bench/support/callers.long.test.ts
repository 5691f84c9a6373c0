import { setTimeout as sleep } from 'node:timers/promises'
import { test } from 'uvu'
import { ok } from 'uvu/assert'
import { measureCalls } from './callers.ts'

test('the latency of a paced call includes the time that it waited for a free caller', async () => {
  const stallMs = 300
  let isFirst = true
  const stallOnce = async (): Promise<void> => {
    const pauseMs = isFirst ? stallMs : 0
    isFirst = false
    if (pauseMs > 0) await sleep(pauseMs)
  }

  // Three quarters of the calls are due during the stall, so the median one has waited for a third of it.
  const { p50Us } = await measureCalls(stallOnce, 1, 400, 100)

  ok(p50Us > (1000 * stallMs) / 4, `the median is ${p50Us} µs`)
})

test.run()
