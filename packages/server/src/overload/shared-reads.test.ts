import { setImmediate as turn } from 'node:timers/promises'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { SharedReads } from './shared-reads.ts'

function fill() {
  const started: { resolve(): void; reject(error: Error): void }[] = []
  const reads = new SharedReads(() => new Promise((resolve, reject) => started.push({ resolve, reject })))
  const ends: string[] = []
  for (let count = 0; count < 20; count++) {
    reads.read().then(
      () => ends.push('ok'),
      ({ message }) => ends.push(message),
    )
  }

  return { started, reads, ends }
}

test('callers beyond the limit share a read that starts after their call', async () => {
  const { started, ends } = fill()

  is(started.length, 16)

  for (const { resolve } of [...started]) resolve()
  await turn()
  equal([started.length, ends.length], [17, 16])

  started[16]?.resolve()
  await turn()
  equal(ends, Array(20).fill('ok'))
})

test('they fail with the oldest read, so that none waits for two deadlines', async () => {
  const { started, reads, ends } = fill()

  started[0]?.reject(new Error('late'))
  await turn()
  equal(ends, Array(5).fill('late'))

  void reads.read()
  is(started.length, 17)
})

test.run()
