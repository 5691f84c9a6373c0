import { rejects } from 'node:assert/strict'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { addResult, playSeeds } from './seeds.ts'

test('only the first 20 violations are printed during a run', () => {
  const total = { runs: 0, steps: 0, waiting: [], violations: [], events: {} }
  const violations = Array.from({ length: 15 }, (_, seed) => ({ seed, invariant: 'I1', text: 'I1: wrong' }))
  const result = { type: 'seeds', runs: 20, steps: 0, waiting: [], violations, events: {} } as const

  // Each call adds 15 violations, and returns those that are still to be printed.
  equal(
    [1, 2, 3].map(() => addResult(total, result).length),
    [15, 5, 0],
  )
})

test('if a worker fails, nothing keeps the process alive', async () => {
  // A function cannot be sent to a worker. If the progress timer leaked, this file would time out.
  const fault = (() => {}) as never

  const playing = playSeeds({ seeds: 1, from: 1, jobs: 1, choice: {}, fault, replayOptions: '', json: true })

  await rejects(playing, /could not be cloned/)
})

test.run()
