import { mock } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { FairScheduler, nobody, type Stage, turnMs } from './fair-scheduler.ts'

let nowMs = 0
test.before.each(() => void mock.method(performance, 'now', () => nowMs))
test.after.each(() => mock.restoreAll())

/**
 * Runs tasks that each take `costMs`. Returns their names, grouped by the turns of the event loop. The first
 * letter of a task's name is its client.
 */
async function runTasks(costMs: number, tasks: readonly (readonly [string, Stage?])[]): Promise<string[]> {
  const scheduler = new FairScheduler()
  const done: string[] = []
  for (const [name, stage = 'begin'] of tasks) {
    scheduler.run(name.charAt(0), stage, () => {
      done.push(name)
      nowMs += costMs
    })
  }

  const groups = [done.splice(0).join(' ')]
  while (groups.at(-1) !== '') groups.push(await turn().then(() => done.splice(0).join(' ')))
  return groups.slice(0, -1)
}

test('nothing waits while the node is not busy', async () => {
  equal(await runTasks(1, [['a1'], ['a2'], ['b1']]), ['a1 a2 b1'])
})

test('work that does not fit in a turn waits, and clients alternate', async () => {
  const tasks = ['a1', 'a2', 'a3', 'a4', 'a5', 'a6', 'b1', 'b2'].map((name) => [name] as const)
  equal(await runTasks(turnMs / 2, tasks), ['a1 a2', 'a3 a4', 'b1 b2', 'a5 a6'])
})

test('a client finishes its requests before it starts new ones', async () => {
  const done = await runTasks(turnMs, [['a1'], ['a2'], ['a3', 'handle'], ['a4', 'encode'], ['a5', 'send']])
  equal(done, ['a1', 'a5', 'a4', 'a3', 'a2'])
})

test('the most recently paused work resumes first, so that few responses are half-built', async () => {
  const done = await runTasks(turnMs, [
    ['a1'],
    ['a2', 'handle'],
    ['a3', 'resume'],
    ['a4', 'resume'],
    ['a5', 'encode'],
  ])
  equal(done, ['a1', 'a5', 'a4', 'a3', 'a2'])
})

test('waiting work yields to new connections, but only for one turn', async () => {
  const scheduler = new FairScheduler()

  // Start a turn and use up its time, so that the task is queued.
  scheduler.hasTime()
  nowMs += turnMs

  let isDone = false
  scheduler.run('ann', 'begin', () => {
    isDone = true
  })

  let accepted = 0
  for (; !isDone && accepted < 100; accepted++) {
    scheduler.recordNewConnection()
    nowMs += turnMs / 5
    await turn()
  }

  // Five connections take one turn's worth of time, so the task runs after the sixth.
  is(accepted, 6)
})

test('a queued task knows its client, and its error reaches the caller', async () => {
  const scheduler = new FairScheduler()

  // Start a turn and use up its time, so that the task is queued.
  scheduler.hasTime()
  nowMs += turnMs

  const fail = (): never => {
    throw new Error(`failed for ${scheduler.client}`)
  }
  const failed = scheduler.call('ann', 'handle', fail) as Promise<never>

  is(await failed.catch((error: Error) => error.message), 'failed for ann')
  is(scheduler.client, nobody)
})

test.run()
