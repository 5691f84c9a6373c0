// How a replica notices a silent disk, slow processes and repeated divergences. The tests set the clock.

import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { setImmediate as turn } from 'node:timers/promises'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { Clock } from '../../ports/clock.ts'
import type { Consumer } from '../../ports/transport.ts'
import { Divergences, divergencesWithinMs } from '../loop/divergence.ts'
import type { LoopStorage } from '../loop/loop-storage.ts'
import { ConsumerWatch, checkEveryMs, queuedMax, retryAfterMs } from './consumer-watch.ts'
import { DiskWatch, silentMs } from './disk-watch.ts'
import type { SlowConsumer } from './warnings.ts'

const test = suite('supervision')

/** A watched disk that finishes writes when the test says so, and a clock that the test sets. */
function watchedDisk() {
  const pendingWrites: ((error?: Error) => void)[] = []
  const failures: Error[] = []
  const warnings: number[] = []
  let nowMs = 0
  let timer: { readonly atMs: number; readonly fire: () => void } | null = null
  const clock: Clock = {
    monotonicMs: () => nowMs,
    wallMs: () => nowMs,
    setTimer(delayMs, fire) {
      timer = { atMs: nowMs + delayMs, fire }
      return () => {
        timer = null
      }
    },
  }

  const storage: LoopStorage = { stored: null, write: (_, done) => void pendingWrites.push(done) }
  const watch = new DiskWatch(
    clock,
    ({ forMs }) => warnings.push(forMs),
    (error) => failures.push(error),
  )
  watch.instrument(storage)

  const pass = (ms: number): void => {
    const endMs = nowMs + ms

    while (timer !== null && timer.atMs <= endMs) {
      const { atMs, fire } = timer
      timer = null
      nowMs = atMs
      fire()
    }

    nowMs = endMs
  }

  return {
    watch,
    warnings,
    failures,
    pendingWrites,
    pass,
    write: () => storage.write({}, () => {}),
    finishWrite: (error?: Error) => pendingWrites.shift()?.(error),
  }
}

test('a silent disk is reported once, and again if it finishes a write and then falls silent', () => {
  const { warnings, pass, write, finishWrite } = watchedDisk()

  write()
  write()
  pass(silentMs - 1)
  assert.equal(warnings, [])

  pass(10 * silentMs)
  // A second check confirms the silence after 100 ms.
  assert.equal(warnings, [silentMs + 100])

  finishWrite()
  pass(3 * silentMs)
  assert.is(warnings.length, 2)
})

test('a disk that is busy is not reported', () => {
  const { warnings, pass, write, finishWrite } = watchedDisk()

  for (let i = 0; i < 20; i++) {
    write()
    if (i > 0) finishWrite()
    pass(silentMs / 2)
  }

  assert.equal(warnings, [])
})

test('an idle replica makes empty writes, and reports their errors', () => {
  const { watch, warnings, failures, pendingWrites, pass, finishWrite } = watchedDisk()

  watch.start()

  for (let count = 1; count <= 3; count++) {
    pass(silentMs)
    assert.is(pendingWrites.length, 1)
    finishWrite()
  }

  pass(silentMs)
  finishWrite(new Error('The directory is gone.'))

  assert.equal([warnings.length, failures.length], [0, 1])
})

test('after close(), a silent disk is not reported', () => {
  const { watch, warnings, pendingWrites, pass, write } = watchedDisk()

  write()
  watch.close()
  pass(10 * silentMs)

  assert.equal([warnings.length, pendingWrites.length], [0, 1])
})

// The next tests are about consumers: other processes on this node, each with a queue of unread messages.

const source = { group: 'registers', nodeid: 1 }
const consumer = (queued: number, pid = 7): Consumer => ({ pid, name: 'service', queued })

class WatchedNode {
  /** Delay of the running timer. */
  delayMs: number | null = null

  readonly warnings: SlowConsumer[] = []
  readonly watch: ConsumerWatch
  respond: () => Promise<readonly Consumer[]> = async () => []
  #fire: () => void = () => {}

  constructor(hasConsumers = true) {
    const clock: Clock = {
      monotonicMs: () => 0,
      wallMs: () => 0,
      setTimer: (delayMs, fire) => {
        this.delayMs = delayMs
        this.#fire = fire
        return () => {
          this.delayMs = null
        }
      },
    }

    this.watch = new ConsumerWatch(
      hasConsumers ? { consumers: () => this.respond() } : {},
      clock,
      source,
      (warning) => this.warnings.push(warning),
    )

    this.watch.start()
  }

  /**
   * Makes one check for each number in `excess`, with a queue of `queuedMax + number` messages. Returns for
   * each check whether the process then counts as slow.
   */
  async check(...excess: number[]): Promise<boolean[]> {
    const slow: boolean[] = []
    for (const count of excess) {
      this.respond = async () => [consumer(queuedMax + count)]
      await this.fire()
      slow.push(this.watch.slowConsumers.length > 0)
    }

    return slow
  }

  async fire(): Promise<void> {
    assert.is.not(this.delayMs, null, 'no timer runs')

    this.delayMs = null
    this.#fire()
    await turn()
  }
}

test('a slow consumer is reported once, and listed until it has recovered', async () => {
  const node = new WatchedNode()

  await node.check(1, 2)
  assert.equal([node.warnings, node.watch.slowConsumers], [[], []])

  await node.check(3, 4)
  assert.equal(node.watch.slowConsumers, [consumer(queuedMax + 4)])

  await node.check(0)
  assert.equal(node.watch.slowConsumers, [])

  await node.check(1, 2, 9)
  assert.equal(
    node.warnings.map(({ queued }) => queued),
    [queuedMax + 3, queuedMax + 9],
  )
})

test('the next check waits for the result of the previous one', async () => {
  const node = new WatchedNode()
  assert.is(node.delayMs, checkEveryMs)

  let onResponse = (_: readonly Consumer[]): void => {}
  node.respond = () =>
    new Promise((resolve) => {
      onResponse = resolve
    })
  await node.fire()
  assert.is(node.delayMs, null)

  onResponse([])
  await turn()
  assert.is(node.delayMs, checkEveryMs)
})

test('the first check that fails is reported, and the next check comes later than usual', async () => {
  const published: unknown[] = []
  const listen = (message: unknown): unknown => published.push(message)

  subscribe('quorate:consumers-unknown', listen)
  const node = new WatchedNode()
  const error = new Error('no such map')
  await node.check(1, 2, 3)

  for (const _ of [1, 2]) {
    node.respond = () => Promise.reject(error)
    await node.fire()
    assert.is(node.delayMs, retryAfterMs)
  }

  assert.equal(published, [{ ...source, error }])
  assert.equal(node.watch.slowConsumers, [])

  // A failed check forgets the slow consumers, so the same process is reported again.
  await node.check(1, 2, 3)
  assert.is(node.warnings.length, 2)

  unsubscribe('quorate:consumers-unknown', listen)
})

test('after close(), the result of a check is ignored', async () => {
  const node = new WatchedNode()

  await node.check(1, 2)
  node.respond = async () => {
    node.watch.close()
    return [consumer(queuedMax + 3)]
  }
  await node.fire()
  assert.equal([node.warnings, node.delayMs], [[], null])

  const other = new WatchedNode()
  other.watch.close()
  assert.is(other.delayMs, null)
})

test('a channel that has no method `consumers` is not watched', () => {
  assert.is(new WatchedNode(false).delayMs, null)
})

const queues: readonly [title: string, excess: number[], slow: boolean[]][] = [
  [
    'a process is slow if its queue has grown at two checks in a row',
    [1, 2, 3, 4],
    [false, false, true, true],
  ],
  ['a queue of normal length may grow', [-3, -2, -1, 0], [false, false, false, false]],
  [
    'growth counts only between two checks that both find a long queue',
    [-2, -1, 1, 2, 3],
    [false, false, false, false, true],
  ],
  ['a process whose long queue does not grow is not slow', [500, 500, 500], [false, false, false]],
  [
    'a check that finds the same length does not reset the growth',
    [1, 2, 2, 2, 3],
    [false, false, false, false, true],
  ],
  ['a check that finds a shorter queue resets the growth', [1, 9, 5, 6], [false, false, false, false]],
  [
    'a slow process stays slow until its queue has a normal length again',
    [1, 2, 3, 1, 0, 1],
    [false, false, true, true, false, false],
  ],
]

for (const [title, excess, slow] of queues) {
  test(title, async () => {
    assert.equal(await new WatchedNode().check(...excess), slow)
  })
}

test('each process is tracked separately, and forgotten when it exits', async () => {
  const node = new WatchedNode()

  for (const growth of [1, 2, 3]) {
    node.respond = async () => [consumer(queuedMax + growth), consumer(queuedMax + 1, 8)]
    await node.fire()
  }

  assert.equal(node.watch.slowConsumers, [consumer(queuedMax + 3)])

  node.respond = async () => []
  await node.fire()
  assert.equal(node.watch.slowConsumers, [])
})

test('the warning names the process and its queue, and says what to do', async () => {
  const node = new WatchedNode()

  // `queuedMax` is 1000, so the last check finds 1234 messages.
  await node.check(1, 2, 234)

  const [{ notice, text, ...rest }] = node.warnings as [SlowConsumer]
  assert.is(notice, 'slow-consumer')
  assert.equal(rest, consumer(1234))
  for (const part of ['Process 7 (service)', '1234 unread messages', 'Kill this process', 'WatchdogSec=']) {
    assert.ok(text.includes(part), text)
  }
})

/** Records a divergence at each of these times. Returns for each whether the replica may start over. */
function recordDivergencesAt(...timesMs: number[]): boolean[] {
  let nowMs = 0
  const clock: Clock = { monotonicMs: () => nowMs, wallMs: () => 0, setTimer: () => () => {} }
  const divergences = new Divergences(clock)

  return timesMs.map((timeMs) => {
    nowMs = timeMs
    divergences.record()
    return divergences.mayStartOver
  })
}

test('a replica may not start over after the third divergence within ten minutes', () => {
  assert.equal(recordDivergencesAt(0, 1, divergencesWithinMs), [true, true, false])
})

test('divergences that are more than ten minutes old do not count', () => {
  const after = divergencesWithinMs + 1
  assert.equal(recordDivergencesAt(0, 1, after, after), [true, true, true, false])
})

test.run()
