// The workload for `JobClient`. A scheduler starts runs of one job and two workers execute them, while an
// operator exercises the rest of the API. No run may be silently lost or duplicated.
//
// In this file, a run is always a job's run. It consists of attempts, which the group records. An execution
// is an attempt as the worker sees it: one call of the handler.

import { strict as assert } from 'node:assert'
import { setTimeout as sleep } from 'node:timers/promises'
import { type ClientOptions, JobClient, type Work } from '@quorate/client'
import type { SimulatedRun } from '@quorate/testkit/service'
import { collect, cycleThrough, failSimulation, readFirst } from './callers.ts'
import {
  type CallerContext,
  type Callers,
  isExplainedByFault,
  type OperatorOptions,
  type Workload,
} from './service.ts'

type JobRun = NonNullable<Awaited<ReturnType<JobClient['getRun']>>>

interface WorkerProcess {
  /** False while the process is paused. */
  readonly isRunning: boolean
}

interface Execution {
  readonly run: number
  readonly attempt: number
  readonly startMs: number
  readonly signal: AbortSignal
  readonly process: WorkerProcess
  status: 'running' | 'completed' | 'aborted'
}

const runIntervalMs = 4_000
const finishTimeoutMs = 120_000
const pollIntervalMs = 2_000

/** After a process pause, the timer that aborts its handler may fire just after the timer of our check. */
const abortGraceMs = 5

/** No worker offers this handler, so the runs of the operator's jobs never execute. */
const unservedHandler = 'nobody'

export class JobWorkload implements Workload {
  readonly #executions: Execution[] = []
  readonly #confirmedRunIds: number[] = []

  /** The latest lease expiry that a node has granted, by the attempt's token. */
  readonly #leaseExpiriesMs = new Map<number, number>()

  #schedulerClient: JobClient | undefined
  #hasCreatedJob = false

  readonly callers: Callers = {
    'worker-1': { act: (context) => this.#work(context) },
    'worker-2': { act: (context) => this.#work(context) },
    'job-operator': {
      role: 'operator',
      act: cycleThrough(openClient, [startAndStopRun, pauseScheduledJob, callOtherOperations]),
    },
    scheduler: { role: 'operator', act: (context) => this.#startRun(context) },
  }

  /** Records each lease at the moment when a node grants it. */
  onCallServed(path: string, input: unknown, response: unknown): void {
    if (path !== '/commands/jobs/renewAttempt') return

    const { token } = input as { token: number }
    const { leaseMs } = JSON.parse(`${response}`).result
    const previousExpiryMs = this.#leaseExpiriesMs.get(token) ?? 0
    this.#leaseExpiriesMs.set(token, Math.max(previousExpiryMs, performance.now() + leaseMs))
  }

  /** Waits for every confirmed run to finish, and compares the group's record with what the workers did. */
  async check(simulation: SimulatedRun, operator: OperatorOptions): Promise<void> {
    await using client = openClient(operator)

    for (const id of this.#confirmedRunIds) {
      let run = await client.getRun(id)
      const deadlineMs = performance.now() + finishTimeoutMs
      while (run?.endedMs === null) {
        assert.ok(performance.now() < deadlineMs, `Run ${id} does not end: ${run.status}, ${run.message}`)
        await sleep(pollIntervalMs)
        run = await client.getRun(id)
      }

      assert.ok(run, `The group has forgotten run ${id}`)
      simulation.count(`run ${run.status}`)

      const executions = this.#findExecutions(id)
      if (run.status === 'succeeded') {
        const hasCompleted = executions.some(({ status }) => status === 'completed')
        assert.ok(hasCompleted, `Run ${id} has succeeded without its handler`)
        assert.match(await client.output(id), /^attempt \d+$/m)
      } else {
        assert.ok(simulation.isHarsh, `Run ${id} has ended as ${run.status}: ${run.message}`)
      }

      for (const execution of executions) checkRecordedAttempt(simulation, run, execution)
    }
  }

  async #startRun({ options }: CallerContext): Promise<void> {
    this.#schedulerClient ??= openClient(options)
    const jobs = this.#schedulerClient

    if (!this.#hasCreatedJob) {
      await jobs.put('task', { handler: 'task', overlap: 'allow' })
      this.#hasCreatedJob = true
    }

    const runIds = await jobs.run('task')
    this.#confirmedRunIds.push(...runIds)
    await sleep(runIntervalMs)
  }

  async #work(context: CallerContext): Promise<void> {
    const process = context.run.cluster.clock.current
    const task = (work: Work): Promise<void> => this.#execute(work, process, context)
    await openClient(context.options).work({ task }, { signal: context.signal })
  }

  /** The job's handler, which sleeps for a random time unless it is aborted. */
  async #execute(work: Work, process: WorkerProcess, context: CallerContext): Promise<void> {
    const { run, attempt, token, signal, log } = work
    const { random } = context
    const { cluster } = context.run

    log(`attempt ${attempt}`)
    cluster.note(`attempt ${attempt} of run ${run} starts`)
    this.#checkMayStart(run, attempt)

    const execution: Execution = {
      run,
      attempt,
      startMs: performance.now(),
      signal,
      process,
      status: 'running',
    }
    this.#executions.push(execution)
    void this.#checkStopsWithinLease(execution, token)

    const durationMs = random.below(random.oneIn(3) ? 45_000 : 15_000)
    execution.status = await sleep(durationMs, 'completed' as const, { signal }).catch(
      () => 'aborted' as const,
    )
    if (execution.status === 'aborted') {
      cluster.note(`attempt ${attempt} of run ${run} is aborted: ${signal.reason}`)
    }
  }

  #checkMayStart(run: number, attempt: number): void {
    const executions = this.#findExecutions(run)
    if (executions.some((execution) => execution.attempt === attempt)) {
      failSimulation(`Attempt ${attempt} of run ${run} has started twice`)
    }

    // A handler in a paused process does not count, because its signal fires before it can continue.
    if (executions.some((execution) => isActive(execution) && execution.process.isRunning)) {
      failSimulation(`Run ${run} is performed twice concurrently`)
    }
  }

  /** A handler must stop before its lease expires at the node, however long the response was in transit. */
  async #checkStopsWithinLease(execution: Execution, token: number): Promise<void> {
    const remainingMs = (): number => (this.#leaseExpiriesMs.get(token) ?? 0) - performance.now()
    while (remainingMs() > 0 && execution.status === 'running') await sleep(remainingMs())

    await sleep(abortGraceMs)
    if (isActive(execution)) {
      failSimulation(`The handler of run ${execution.run} still runs after its lease has ended`)
    }
  }

  #findExecutions(runId: number): Execution[] {
    return this.#executions.filter(({ run }) => run === runId)
  }
}

function openClient(options: ClientOptions): JobClient {
  return new JobClient(options)
}

function isActive({ status, signal }: Execution): boolean {
  return status === 'running' && !signal.aborted
}

/** The group must know about every execution, and only a fault may keep one from succeeding. */
function checkRecordedAttempt(simulation: SimulatedRun, run: JobRun, execution: Execution): void {
  const subject = `Attempt ${execution.attempt} of run ${execution.run}`
  const recorded = run.attempts.find(({ attempt }) => attempt === execution.attempt)

  assert.ok(recorded, `${subject} is not recorded`)
  assert.ok(
    recorded.status === 'succeeded' || isExplainedByFault(simulation, execution.startMs, recorded.node),
    `${subject} was ${recorded.status} on the healthy node ${recorded.node}: ${recorded.message}`,
  )
}

async function startAndStopRun(jobs: JobClient, { random }: CallerContext): Promise<void> {
  const name = `own/${random.bits32()}`
  await jobs.checkChange(name, { handler: unservedHandler })
  await jobs.put(name, { handler: unservedHandler }, { condition: 'absent' }).catch((error) => {
    assert.notEqual(error.code, 'revision-mismatch', 'A retry has collided with its own first copy')
    throw error
  })

  const [runId = 0] = await jobs.run(name)
  await jobs.stop(runId)

  const events = await collect(jobs.follow(runId))
  const lastEvent = events.at(-1)
  assert.equal(lastEvent?.type === 'end' && lastEvent.run.status, 'stopped')

  const runs = await collect(jobs.runs({ job: name }))
  assert.equal(runs.length, 1, 'One call has started several runs')

  assert.ok(await jobs.get(name))
  assert.ok(await jobs.delete(name))
  assert.equal(await jobs.get(name), null)
}

async function pauseScheduledJob(jobs: JobClient, { random }: CallerContext): Promise<void> {
  const name = `own/${random.bits32()}`
  await jobs.put(name, { handler: unservedHandler, every: '2s', overlap: 'allow' })
  await jobs.schedule({ limit: 5 })
  await sleep(3_000)

  await jobs.pause(name)
  const countWhenPaused = await countRuns(jobs, name)
  await sleep(3_000)
  assert.equal(await countRuns(jobs, name), countWhenPaused, 'A paused job has run')

  const listed = await collect(jobs.list(name))
  assert.equal(listed.length, 1)
  await jobs.delete(name)
}

async function countRuns(jobs: JobClient, job: string): Promise<number> {
  const runs = await collect(jobs.runs({ job }))
  return runs.filter(({ status }) => status !== 'skipped').length
}

/** Covers the operations that no other action calls. */
async function callOtherOperations(jobs: JobClient, { client }: CallerContext): Promise<void> {
  assert.equal(await jobs.resumeRestored(), false)
  await client.part('jobs').query.totals()
  await readFirst(client.part('jobs').watch.changes())
}
