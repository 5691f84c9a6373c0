// Tests `Reconciler`, which moves a part of the cluster, such as a daemon, into a new condition whenever a
// fault starts or stops.

import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import type { Fault } from './faults.ts'
import { Reconciler } from './reconciler.ts'

/** A fake part. A move lasts until the test calls `end`. Conditions are letters, and `a` means no fault. */
class Part {
  readonly moves: string[] = []
  readonly errors: string[] = []
  readonly reconciler: Reconciler<string>
  #end: (error?: Error) => void = () => {}

  constructor() {
    const move = (to: string): Promise<void> => {
      this.moves.push(to)
      return new Promise((resolve, reject) => {
        this.#end = (error) => (error === undefined ? resolve() : reject(error))
      })
    }

    // The reconciler derives conditions from faults, so `want` encodes its letter as a fake fault's node id.
    const decodeLetter = ([fault]: readonly Fault[]): string =>
      fault && 'groups' in fault ? String.fromCharCode(...fault.groups.flat()) : 'a'
    this.reconciler = new Reconciler(decodeLetter, move, ({ message }) => this.errors.push(message))
  }

  want(letter: string): void {
    this.reconciler.setFaults([{ kind: 'split', groups: [[letter.charCodeAt(0)]] }])
  }

  async end(error?: Error): Promise<void> {
    this.#end(error)
    await new Promise(setImmediate)
  }
}

test('a part that already has the wanted condition is not moved, except by `reset`', async () => {
  const part = new Part()

  part.want('a')
  equal(part.moves, [])

  part.reconciler.reset()
  equal(part.moves, ['a'])

  await part.end()
  await part.reconciler.settled()
})

test('if several conditions are wanted during a move, only the last one is applied', async () => {
  const part = new Part()

  for (const condition of ['b', 'c', 'd']) part.want(condition)
  equal(part.moves, ['b'])

  await part.end()
  equal(part.moves, ['b', 'd'])

  await part.end()
  await part.reconciler.settled()
  equal(part.moves, ['b', 'd'])
})

test('a part moves back if its former condition is wanted again during a move', async () => {
  const part = new Part()

  part.want('b')
  part.want('a')
  await part.end()

  equal(part.moves, ['b', 'a'])
})

test('a failed move is reported, and retried when its condition is wanted again', async () => {
  const part = new Part()

  part.want('b')
  await part.end(new Error('no'))
  equal(part.errors, ['no'])
  equal(part.moves, ['b'])

  part.want('b')
  equal(part.moves, ['b', 'b'])

  // `settled` waits for the retry.
  let isSettled = false
  const settled = part.reconciler.settled().then(() => {
    isSettled = true
  })
  await new Promise(setImmediate)
  is(isSettled, false)

  await part.end()
  await settled
})

test.run()
