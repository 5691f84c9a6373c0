// `JobClient` and its handlers: no run is lost or doubled in silence.

import { strict as assert } from 'node:assert'
import { setTimeout as sleep } from 'node:timers/promises'
import { JobClient } from '@quorate/client'
import type { SimulatedCaller } from '@quorate/testkit'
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

export function createJobWorkload(): Workload {
  const executions: Execution[] = []
  const confirmed: number[] = []
  /** An error of a handler would only fail its run. */
  const violate = (message: string): void => void Promise.reject(new Error(message))

  const worker: SimulatedCaller<Simulated> = {
    async act({ options, random, signal: stop, run: { cluster } }) {
      const process = cluster.clock.current
      await new JobClient(options).work(
        {
          async task({ run, attempt, signal }) {
            cluster.note(`attempt ${attempt} of run ${run} starts`)
            const others = executions.filter((each) => each.run === run)
            if (others.some((each) => each.attempt === attempt))
              violate(`Attempt ${attempt} of run ${run} has started twice`)
            if (others.some((each) => each.end === null && !each.signal.aborted && each.isAwake()))
              violate(`Run ${run} is performed twice concurrently`)
            const execution: Execution = {
              run,
              attempt,
              startMs: performance.now(),
              signal,
              isAwake: () => process.isRunning,
              end: null,
            }
            executions.push(execution)
            execution.end = await sleep(random.below(15_000), 'completed' as const, { signal }).catch(
              () => 'aborted' as const,
            )
            if (execution.end === 'aborted')
              cluster.note(`attempt ${attempt} of run ${run} is aborted: ${signal.reason}`)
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
