// Jobs with a `lock`, on three nodes with the real lock service. Each node has one run slot.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { JobSpec } from '@quorate/client'
import type { Run } from '@quorate/jobs/internal'
import type { HeldLock } from '@quorate/locks'
import { lockHolder } from '@quorate/locks'
import { DevGroup } from '@quorate/server'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import type { Nodes } from '../program.test-support.ts'
import { createService } from '../serve.ts'

interface Context {
  nodes: Nodes
  folder: string
}

const test = suite<Context>('jobs with locks')

test.before(async (context) => {
  context.folder = mkdtempSync(join(tmpdir(), 'quorate-job-locks-'))
  context.nodes = await DevGroup.open(createService({ dev: true, jobConcurrency: 1 }), {
    log: null,
    limits: { deadlineMs: 60_000 },
  })
  await waitUntil(() => stateOf(context).jobs.nodes.size === 3)
})

test.after(async ({ nodes, folder }) => {
  await nodes.close()
  rmSync(folder, { recursive: true })
})

const stateOf = ({ nodes }: Context) => nodes.node(1).replica.state
const jobsOf = ({ nodes }: Context) => nodes.node(1).replica.part('jobs').submit
const getRun = (context: Context, id: number): Run =>
  [...stateOf(context).jobs.runs].find(([, run]) => run.id === id)?.[1] as Run

/** Starts a new job. Returns the id of its run. */
async function start(context: Context, spec: JobSpec): Promise<number> {
  const name = `job-${stateOf(context).jobs.lastRun}`
  await jobsOf(context).put({ name, spec: { command: 'true', ...spec }, condition: 'any', by: 'ann' })
  return (await jobsOf(context).run({ name, by: 'ann' })).runs[0] as number
}

async function waitForResult(context: Context, id: number): Promise<Run> {
  await waitUntil(() => getRun(context, id).endedMs !== null)
  return getRun(context, id)
}

const hold = ({ nodes }: Context, lock: string): Promise<HeldLock> =>
  lockHolder(nodes.node(1).replica.part('locks'), 300_000)(lock, 'test')

const untilWaiting = (context: Context, count: number) =>
  waitUntil(() => stateOf(context).locks.waiting === count)

test('runs that wait for a lock occupy no slot and use up no attempts', async (context) => {
  const locks = ['a', 'a', 'a', 'b', 'c', 'd', 'e']
  const held = await Promise.all([...new Set(locks)].map((lock) => hold(context, lock)))
  const runs = []

  for (const lock of locks) runs.push(await start(context, { lock, whenLost: 'fail' }))
  await untilWaiting(context, locks.length)

  match(getRun(context, runs[0] as number).message, "Waits for the lock 'a'")
  is((await waitForResult(context, await start(context, {}))).status, 'succeeded')

  for (const { release } of held) release()
  for (const run of runs) {
    const { status, attempt } = await waitForResult(context, run)
    equal([status, attempt], ['succeeded', 1])
  }
})

test("a run keeps its position in the lock's queue", async (context) => {
  const first = await hold(context, 'turn')
  const run = await start(context, { lock: 'turn' })
  await untilWaiting(context, 1)
  const later = hold(context, 'turn')
  await untilWaiting(context, 2)

  first.release()
  const { release } = await later

  ok(getRun(context, run).startedMs !== null)

  release()
  await waitForResult(context, run)
})

test('a run does not hold its lock while it waits for a slot', async (context) => {
  const first = await hold(context, 'full')
  const run = await start(context, { lock: 'full' })
  await untilWaiting(context, 1)

  const file = join(context.folder, 'end')
  for (const _ of context.nodes.nodes) {
    const other = await start(context, { command: `until test -e ${file}; do sleep 0.02; done` })
    await waitUntil(() => getRun(context, other).status === 'running')
  }

  first.release()
  const { release } = await hold(context, 'full')
  is(getRun(context, run).status, 'waiting')

  release()
  writeFileSync(file, '')
  is((await waitForResult(context, run)).status, 'succeeded')
})

test("a stopped run leaves the lock's queue", async (context) => {
  const { release } = await hold(context, 'stop')
  const run = await start(context, { lock: 'stop' })
  await untilWaiting(context, 1)

  await jobsOf(context).stopRun({ run, by: 'ann' })

  is((await waitForResult(context, run)).status, 'stopped')

  await untilWaiting(context, 0)
  release()
})

test.run()
