// Scenarios for job handlers. A handler must survive a short pause of its process. When it does have to stop,
// it must be aborted before the job starts again, even if the nodes can no longer reach its worker.

import { strict as assert } from 'node:assert'
import { JobClient, type JobSpec } from '@quorate/client'
import { once, playScene, type Scenarios, type Scene, scenario } from './scene.ts'
import { type HandlerStatus, startRun } from './steps.ts'

/** A way to cut a run's first attempt short, after which the job starts again. */
interface Interruption {
  readonly spec?: JobSpec
  readonly trigger?: (scene: Scene, jobs: JobClient) => Promise<unknown>
}

const firstRunId = 1

const interruptions: readonly Interruption[] = [
  // The attempt times out and is retried.
  { spec: { timeout: '3s', retries: 1, retryAfter: '1s' } },

  // An operator stops the run and starts another.
  { trigger: (_scene, jobs) => jobs.stop(firstRunId).then(() => jobs.run('task')) },

  // The run's node shuts down.
  {
    async trigger({ cluster }, jobs) {
      const run = await jobs.getRun(firstRunId)
      return cluster.closeService(run?.node as number)
    },
  },
]

async function checkRestartWaitsForHandler(scene: Scene, { spec, trigger }: Interruption): Promise<void> {
  const { cluster } = scene
  const statuses = await startRun(scene, { ...spec, overlap: 'queue' })

  // When the second worker gets the job, it records the status of the first worker's handler.
  const secondWorker = new JobClient(await scene.addIdentity('bob', 'operator'))
  const statusesAtRestart: (HandlerStatus | undefined)[] = []
  void secondWorker.work({ task: () => statusesAtRestart.push(statuses[0]) })
  await cluster.clock.advance(2_000)

  // This cuts off only the first worker, because the second connects directly.
  for (const proxy of cluster.proxies) proxy.fail(502)
  await trigger?.(scene, secondWorker)

  await cluster.until('the second start', () => statusesAtRestart.length > 0)
  assert.deepEqual(statusesAtRestart, ['aborted'])
}

export const jobScenarios: Scenarios = {
  'a handler survives a pause that is as long as the stall after a dead host': scenario(
    [2_500, 8_000, 23_400].map((failureDetectionMs) => ({ failureDetectionMs })),
    async (scene) => {
      const { cluster, process } = scene
      const statuses = await startRun(scene)

      for (const beforeMs of [4_000, 7_000]) {
        await cluster.clock.advance(beforeMs)
        process.pause()
        await cluster.clock.advance(cluster.failureDetectionMs)
        process.continue(cluster.random)
      }

      await cluster.clock.advance(60_000)
      assert.deepEqual(statuses, ['completed'])
    },
  ),

  'a job starts again only when its unreachable handler has stopped': async () => {
    for (const interruption of interruptions) {
      await playScene({ failureDetectionMs: 8_000, way: 'proxies' }, (scene) =>
        checkRestartWaitsForHandler(scene, interruption),
      )
    }
  },

  "if a run's node crashes or shuts down, the handler is aborted before the run restarts": scenario(
    once,
    async (scene) => {
      const { cluster } = scene
      const statuses = await startRun(scene)
      const jobs = new JobClient(scene.options)
      const stopMethods = ['kill', 'closeService'] as const

      for (const [attempt, stopMethod] of stopMethods.entries()) {
        const run = await jobs.getRun(firstRunId)
        await cluster[stopMethod](run?.node as number)
        await cluster.until('the next attempt', () => statuses.length > attempt + 1)

        assert.deepEqual(statuses.slice(attempt), ['aborted', 'running'])
        await cluster.repair()
      }
    },
  ),
}
