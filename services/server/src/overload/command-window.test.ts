// test/service-simulation shows that leases and other clients survive a burst. These tests check the
// window's own rules.

import { setImmediate as turn } from 'node:timers/promises'
import { QuorateError } from '@quorate/core'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { CommandWindow, type Sender, weighBoundedCommand } from './command-window.ts'

const createSender = (name: string, signal = new AbortController().signal): Sender => ({
  identity: { name },
  isClosed: signal.aborted,
  onClose(listener) {
    signal.addEventListener('abort', listener)
    return () => signal.removeEventListener('abort', listener)
  },
})

/** A window, and a replica that applies its commands in order. */
class Group {
  readonly window = new CommandWindow()
  readonly open: { readonly sender: Sender; readonly costMs: number }[] = []
  readonly failures: string[] = []
  readonly spentMs: Record<string, number> = {}

  submit(name: string, count: number, costMs: number, signal?: AbortSignal): void {
    for (let index = 0; index < count; index++) {
      const sender = createSender(name, signal)
      Promise.resolve(this.window.enter(sender, 'add')).then(
        () => this.open.push({ sender, costMs }),
        ({ code, outcome }) => this.failures.push(`${code} ${outcome}`),
      )
    }
  }

  /**
   * Applies commands until none is left or `isOver` returns true. Returns the peak total cost of the open
   * commands, ignoring the first 8 steps.
   */
  async apply(isOver = (): boolean => false): Promise<number> {
    let workMsMax = 0
    for (let count = 0; !isOver(); count++) {
      await turn()
      const workMs = this.open.reduce((sum, { costMs }) => sum + costMs, 0)
      if (count >= 8) workMsMax = Math.max(workMsMax, workMs)

      const next = this.open.shift()
      if (next === undefined) break

      const { name } = next.sender.identity
      this.spentMs[name] = (this.spentMs[name] ?? 0) + next.costMs
      this.window.measure(next.sender, 'add', next.costMs)
      this.window.leave(next.sender, 'add')
    }

    return workMsMax
  }
}

test('waiting clients get equal shares of the apply time, whatever their commands cost', async () => {
  const group = new Group()
  const costsMs = { ann: 100, bob: 10, eve: 1 }

  for (const [name, costMs] of Object.entries(costsMs)) group.submit(name, 8_000 / costMs, costMs)
  await group.apply(() => Object.values(group.spentMs).some((ms) => ms >= 7_000))
  // A client that needs many open commands for its share gets them only after some round trips.
  ok(Math.min(...Object.values(group.spentMs)) >= 6_000, JSON.stringify(group.spentMs))

  await group.apply()
  equal(group.spentMs, { ann: 8_000, bob: 8_000, eve: 8_000 })
})

test('open commands cost at most 250 ms in total, even if each comes from a different client', async () => {
  const group = new Group()

  for (let client = 0; client < 100; client++) group.submit(`${client}`, 1, 25)

  is(await group.apply(), 250)
})

test('a command that costs more than the whole window runs alone', async () => {
  const group = new Group()

  group.submit('ann', 12, 1_000)

  is(await group.apply(), 1_000)
  equal(group.spentMs, { ann: 12_000 })
})

test('each cheap command makes room for two', async () => {
  const group = new Group()

  group.submit('ann', 20, 1)
  await group.apply(() => group.spentMs['ann'] === 4)
  await turn()

  // The window starts with four slots, and each of the four applied commands has added one.
  is(group.open.length, 8)

  await group.apply()
})

test("a new client cannot fill the room made by another client's cheap commands", async () => {
  const group = new Group()
  group.submit('ann', 200, 0)
  await group.apply()

  group.submit('bob', 20, 100)
  await turn()

  // Bob gets only the four slots that every client starts with.
  is(group.open.length, 4)

  await group.apply()
})

test('a waiting command fails as unapplied if its client disconnects', async () => {
  const group = new Group()
  const controller = new AbortController()

  group.submit('ann', 5, 1)
  group.submit('bob', 1, 1, controller.signal)
  controller.abort()
  group.submit('bob', 1, 1, controller.signal)
  await waitUntil(() => group.failures.length === 2)
  equal(group.failures, ['Aborted unapplied', 'Aborted unapplied'])

  await group.apply()
  equal(group.spentMs, { ann: 5 })
})

test('in a stall, waiting commands fail as unapplied, so that their clients can ask another node', async () => {
  const group = new Group()

  // Four of Ann's commands fill the window, so her fifth and Bob's command have to wait.
  group.submit('ann', 5, 1)
  group.submit('bob', 1, 1)

  const stall = new QuorateError('DeadlineExceeded', 'No response', { outcome: 'unknown' })
  group.window.leave(createSender('ann'), 'add', stall)
  await turn()

  equal(group.failures, Array(2).fill('DeadlineExceeded unapplied'))

  // `null` means that a new command does not have to wait.
  is(group.window.enter(createSender('ann'), 'add'), null)
})

test('a client has at most 128 open commands, however many names they have', async () => {
  const window = new CommandWindow()
  let open = 0
  let openMax = 0
  const submit = async (): Promise<void> => {
    openMax = Math.max(openMax, ++open)
    await turn()
    open -= 1
  }

  await Promise.all(
    Array.from({ length: 8_000 }, (_, index) => window.run(createSender('ann'), `name-${index % 4}`, submit)),
  )

  ok(openMax <= 128, `${openMax}`)
})

/** Returns the highest number of open commands while one client's backlog is applied. */
async function findPeak(weight: number, costMs: number): Promise<number> {
  const window = new CommandWindow()
  const sender = createSender('ann')
  let open = 0
  let peak = 0

  const submit = async (onApplied: (costMs: number) => void): Promise<void> => {
    open += 1
    peak = Math.max(peak, open)
    await turn()

    open -= 1
    onApplied(costMs)
  }
  await Promise.all(Array.from({ length: 5_000 }, () => window.run(sender, 'put', submit, weight)))
  return peak
}

test('only small commands with a bounded cost get a larger window, and only while they are quick', async () => {
  is(await findPeak(1, 0.02), 128)
  is(await findPeak(weighBoundedCommand(100), 0.02), 1_024)
  is(await findPeak(weighBoundedCommand(100_000), 0.02), 128)
  ok((await findPeak(weighBoundedCommand(100), 5)) <= 50)
})

test.run()
