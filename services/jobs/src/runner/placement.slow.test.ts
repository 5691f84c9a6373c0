// Placement of attempts on three nodes.

import type { JobSpec } from '@quorate/client'
import { MemoryNetwork, openReplica } from '@quorate/core'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal } from 'uvu/assert'
import { type JobsReplica, jobs } from '../machine/machine.ts'
import { isOpen, type Run, runKey } from '../machine/state.ts'
import { runJobs } from './runner.ts'

const nodes = [1, 2, 3]

class Group {
  /** For each node, the function that replaces its tags. */
  readonly setTags: ((tags: readonly string[]) => void)[] = []

  readonly #replicas: JobsReplica[] = []

  get #replica(): JobsReplica {
    return this.#replicas[0] as JobsReplica
  }

  async open(): Promise<void> {
    const network = new MemoryNetwork({ nodes })

    for (const nodeid of nodes) {
      const transport = network.node(nodeid)
      const replica = await openReplica({ machine: jobs, group: 'jobs', transport, voters: nodes })
      runJobs(replica, { kinds: ['command'], liveTags: (setTags) => this.setTags.push(setTags) })
      this.#replicas.push(replica)
    }

    await waitUntil(() => this.#replica.state.nodes.size === nodes.length)
  }

  async close(): Promise<void> {
    await Promise.all(this.#replicas.map((replica) => replica.close()))
  }

  /** Starts a new job. Returns the id of its run. */
  async start(spec: JobSpec): Promise<number> {
    const name = `job-${this.#replica.state.lastRun}`
    await this.#replica.submit.put({ name, spec, condition: 'any', by: 'ann' })
    return (await this.#replica.submit.run({ name, by: 'ann' })).runs[0] as number
  }

  /** Calls `callback` as soon as the first node applies the start of the next run. */
  atNextRun(callback: () => void): void {
    const unsubscribe = this.#replica.subscribe(
      ({ lastRun }) => lastRun,
      (lastRun, before) => {
        if (lastRun === before) return

        unsubscribe()
        callback()
      },
    )
  }

  get = (run: number): Run => this.#replica.state.runs.get(runKey(run)) as Run

  async ended(run: number): Promise<Run> {
    await waitUntil(() => !isOpen(this.get(run)))
    return this.get(run)
  }
}

const test = suite<{ group: Group }>('placement')

test.before(async (context) => {
  context.group = new Group()
  await context.group.open()
})

test.after(({ group }) => group.close())

test('idle nodes take turns', async ({ group }) => {
  const used = []

  for (const _ of nodes) used.push((await group.ended(await group.start({ command: 'true' }))).node)

  equal(used.sort(), nodes)
})

test('a run follows its tag, even if the tag moves just as the run is assigned', async ({ group }) => {
  const spec = { command: 'true', tag: 'primary', whenLost: 'fail' } as const
  const moveTo = (nodeid: number): void => {
    for (const [index, set] of group.setTags.entries()) set(index + 1 === nodeid ? ['primary'] : [])
  }
  const waiting = await group.start(spec)

  moveTo(1)
  equal((await group.ended(waiting)).node, 1)

  group.atNextRun(() => moveTo(2))
  const { node, status } = await group.ended(await group.start(spec))
  equal([node, status], [2, 'succeeded'])
})

test('a retry goes to another node, even if the node that failed is next in line', async ({ group }) => {
  const run = await group.start({ command: 'false', retries: 1, retryAfter: '2s' })
  await waitUntil(() => group.get(run).failures > 0)
  const { node } = group.get(run)

  // One run on each of the other nodes makes it the failed node's turn again.
  for (const _ of nodes.slice(1)) await group.ended(await group.start({ command: 'true' }))
  const retry = await group.ended(run)

  equal([retry.attempt, retry.node === node], [2, false])
})

test.run()
