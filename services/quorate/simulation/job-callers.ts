// `JobClient` and its handlers: no run is lost or doubled in silence.

import { strict as assert } from 'node:assert'
import { setTimeout as sleep } from 'node:timers/promises'
import { JobClient } from '@quorate/client'
import type { SimulatedCaller } from '@quorate/testkit/service'
import { type Action, collect, takeFirst, takeTurns, violate } from './callers.ts'
import { isExplained, type Simulated, type Workload } from './service.ts'

interface Execution {
  readonly run: number
  readonly attempt: number
  readonly startMs: number
  readonly signal: AbortSignal
  /** False while its process is paused. Its signal then fires before its handler continues. */
  isAwake(): boolean
  end: 'completed' | 'aborted' | null
}

/** Each action has its own job, whose handler nobody offers. */
const operatorActions: readonly Action<JobClient>[] = [
  async (jobs, { random }) => {
    const name = `own/${random.bits32()}`
    await jobs.checkChange(name, { handler: 'nobody' })
    await jobs.put(name, { handler: 'nobody' }, { condition: 'absent' }).catch((error) => {
      assert.notEqual(error.code, 'revision-mismatch', 'A retry has collided with its own first copy')
      throw error
    })
    const [run = 0] = await jobs.run(name)
    await jobs.stop(run)
    const last = (await collect(jobs.follow(run))).at(-1)
    assert.equal(last?.type === 'end' && last.run.status, 'stopped')
    assert.equal((await collect(jobs.runs({ job: name }))).length, 1, 'One call has started several runs')
    assert.ok(await jobs.get(name))
    assert.ok(await jobs.delete(name))
    assert.equal(await jobs.get(name), null)
  },
  async (jobs, { random }) => {
    const name = `own/${random.bits32()}`
    const countRuns = async (): Promise<number> =>
      (await collect(jobs.runs({ job: name }))).filter(({ status }) => status !== 'skipped').length
    await jobs.put(name, { handler: 'nobody', every: '2s', overlap: 'allow' })
    await jobs.schedule({ limit: 5 })
    await sleep(3_000)
    await jobs.pause(name)
    const count = await countRuns()
    await sleep(3_000)
    assert.equal(await countRuns(), count, 'A paused job has run')
    assert.equal((await collect(jobs.list(name))).length, 1)
    await jobs.delete(name)
  },
  async (jobs, { client }) => {
    assert.equal(await jobs.resumeRestored(), false)
    await client.part('jobs').query.totals()
    await takeFirst(client.part('jobs').watch.changes())
  },
]

export function createJobWorkload(): Workload {
  const executions: Execution[] = []
  const confirmed: number[] = []
  /** The latest end of a lease that a node has granted, by the token of its attempt. */
  const grantedUntilMs = new Map<number, number>()

  /**
   * The handler must stop before its lease ends at the node, however long the node's response has travelled.
   */
  async function guardLease(execution: Execution, token: number): Promise<void> {
    const findLeftMs = (): number => (grantedUntilMs.get(token) ?? 0) - performance.now()
    while (findLeftMs() > 0 && execution.end === null) await sleep(findLeftMs())
    // After a pause of the process, the lease's own timer may come second.
    await sleep(5)
    if (execution.end === null && !execution.signal.aborted) {
      violate(`The handler of run ${execution.run} still runs after its lease has ended`)
    }
  }

  const worker: SimulatedCaller<Simulated> = {
    async act({ options, random, signal: stop, run: { cluster } }) {
      const process = cluster.clock.current
      await new JobClient(options).work(
        {
          async task({ run, attempt, token, signal, log }) {
            log(`attempt ${attempt}`)
            cluster.note(`attempt ${attempt} of run ${run} starts`)
            const others = executions.filter((each) => each.run === run)
            if (others.some((each) => each.attempt === attempt)) {
              violate(`Attempt ${attempt} of run ${run} has started twice`)
            }
            if (others.some((each) => each.end === null && !each.signal.aborted && each.isAwake())) {
              violate(`Run ${run} is performed twice concurrently`)
            }
            const execution: Execution = {
              run,
              attempt,
              startMs: performance.now(),
              signal,
              isAwake: () => process.isRunning,
              end: null,
            }
            executions.push(execution)
            void guardLease(execution, token)
            execution.end = await sleep(
              random.below(random.oneIn(3) ? 45_000 : 15_000),
              'completed' as const,
              { signal },
            ).catch(() => 'aborted' as const)
            if (execution.end === 'aborted') {
              cluster.note(`attempt ${attempt} of run ${run} is aborted: ${signal.reason}`)
            }
          },
        },
        { signal: stop },
      )
    },
  }

  let jobs: JobClient | undefined
  let hasJob = false
  return {
    callers: {
      'worker-1': worker,
      'worker-2': worker,
      'job-operator': {
        role: 'operator',
        act: takeTurns((options) => new JobClient(options), operatorActions),
      },
      scheduler: {
        role: 'operator',
        async act({ options }) {
          jobs ??= new JobClient(options)
          if (!hasJob) await jobs.put('task', { handler: 'task', overlap: 'allow' })
          hasJob = true
          confirmed.push(...(await jobs.run('task')))
          await sleep(4_000)
        },
      },
    },
    served(path, input, result) {
      if (path !== '/commands/jobs/renewAttempt') return
      const { token } = input as { token: number }
      const untilMs = performance.now() + JSON.parse(`${result}`).result.leaseMs
      grantedUntilMs.set(token, Math.max(grantedUntilMs.get(token) ?? 0, untilMs))
    },
    async check(simulated, operator) {
      await using client = new JobClient(operator)
      for (const id of confirmed) {
        let run = await client.getRun(id)
        for (
          const endMs = performance.now() + 120_000;
          run?.endedMs === null;
          run = await client.getRun(id)
        ) {
          assert.ok(performance.now() < endMs, `Run ${id} does not end: ${run.status}, ${run.message}`)
          await sleep(2_000)
        }
        assert.ok(run, `The group has forgotten run ${id}`)
        simulated.count(`run ${run.status}`)
        const own = executions.filter((each) => each.run === id)
        assert.ok(
          run.status !== 'succeeded' || own.some(({ end }) => end === 'completed'),
          `Run ${id} has succeeded without its handler`,
        )
        assert.ok(
          run.status === 'succeeded' || simulated.isHarsh,
          `Run ${id} has ended as ${run.status}: ${run.message}`,
        )
        if (run.status === 'succeeded') assert.match(await client.output(id), /^attempt \d+$/m)
        for (const { attempt, startMs } of own) {
          const recorded = run.attempts.find((each) => each.attempt === attempt)
          assert.ok(recorded, `Attempt ${attempt} of run ${id} is not recorded`)
          assert.ok(
            recorded.status === 'succeeded' || isExplained(simulated, startMs, recorded.node),
            `Attempt ${attempt} of run ${id} was ${recorded.status} on the healthy node ${recorded.node}: ${recorded.message}`,
          )
        }
      }
    },
  }
}
