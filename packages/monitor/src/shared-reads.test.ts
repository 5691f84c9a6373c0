import { setImmediate as turn } from 'node:timers/promises'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { SharedReads } from './shared-reads.ts'

/** Starts 20 callers. The first 16 reach the limit on reads in flight, and the other 4 are queued. */
function startReads() {
  const started: { resolve(): void; reject(error: Error): void }[] = []
  const reads = new SharedReads(() => new Promise((resolve, reject) => started.push({ resolve, reject })))
  const outcomes: string[] = []
  for (let count = 0; count < 20; count++) {
    reads.read().then(
      () => outcomes.push('ok'),
      ({ message }) => outcomes.push(message),
    )
  }

  return { started, reads, outcomes }
}

test('callers beyond the limit share a read that starts after their call', async () => {
  const { started, outcomes } = startReads()

  is(started.length, 16)

  for (const { resolve } of [...started]) resolve()
  await turn()
  equal([started.length, outcomes.length], [17, 16])

  started[16]?.resolve()
  await turn()
  equal(outcomes, Array(20).fill('ok'))
})

test('queued callers fail with the oldest read, so that no caller waits for two deadlines', async () => {
  const { started, reads, outcomes } = startReads()

  started[0]?.reject(new Error('late'))
  await turn()

  // The oldest read fails its own caller and the four queued callers.
  equal(outcomes, Array(5).fill('late'))

  // The failed read has freed its slot.
  void reads.read()
  is(started.length, 17)
})

test.run()
