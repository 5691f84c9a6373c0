// A pool of child processes that play simulations in parallel. The parent calls `runJobs` and each worker
// calls `serveJobs`. A worker is sent its next job only after it has returned the result of the previous job.

import { type ChildProcess, fork, type Serializable } from 'node:child_process'
import { once } from 'node:events'

/** The flag lives on `globalThis`, because a process may load two copies of this module. */
const workerFlag = Symbol.for('quorate.simulationWorker')

/** Returns whether this process is dedicated to simulations. */
export function isWorker(): boolean {
  return workerFlag in globalThis
}

/** Declares that simulations may take over this process. */
export function becomeWorker(): void {
  Reflect.set(globalThis, workerFlag, true)
}

/** Turns this process into a worker, which performs each job that its parent sends and returns the result. */
export function serveJobs<Job, Result extends Serializable>(
  perform: (job: Job) => Result | Promise<Result>,
): void {
  becomeWorker()

  process.on('message', async (job: Job) => {
    // Without a callback, `send` would raise an error if the parent has already exited.
    process.send?.(await perform(job), undefined, undefined, () => {})
  })
}

/**
 * Distributes `jobs` across a number of worker processes, and reports each result as it arrives. The first
 * error kills all workers.
 *
 * @param worker path of a script that calls `serveJobs`
 * @throws {Error} if a worker exits before it has returned its result
 */
export async function runJobs<Job extends Serializable, Result>(
  worker: string,
  jobs: Iterable<Job>,
  processes: number,
  onResult: (result: Result) => void,
): Promise<void> {
  const queue = jobs[Symbol.iterator]()
  const children = Array.from({ length: processes }, () => fork(worker, { serialization: 'advanced' }))

  try {
    await Promise.all(children.map((child) => feedWorker(child, queue, onResult)))
  } finally {
    for (const child of children) child.kill()
  }
}

/** Sends jobs to one worker until the queue, which all workers share, is empty. */
async function feedWorker<Job extends Serializable, Result>(
  child: ChildProcess,
  queue: Iterator<Job>,
  onResult: (result: Result) => void,
): Promise<void> {
  const exited = rejectOnExit(child)
  // If this worker never gets a job, nothing else handles the rejection when the worker is killed.
  exited.catch(() => {})

  for (let job = queue.next(); job.done !== true; job = queue.next()) {
    child.send(job.value)
    const [result] = await Promise.race([once(child, 'message'), exited])
    onResult(result as Result)
  }
}

async function rejectOnExit(child: ChildProcess): Promise<never> {
  const [code, signal] = await once(child, 'exit')

  if (signal !== null) {
    throw new Error(
      `A simulation worker was killed by ${signal}. If the host ran out of memory, use fewer workers: --jobs.`,
    )
  }
  throw new Error(`A simulation worker exited with code ${code}. Its own error message is printed above.`)
}
