import { type ChildProcess, fork, type Serializable } from 'node:child_process'
import { once } from 'node:events'

/** A process can have two copies of this module, so the mark is global. */
const workerMark = Symbol.for('quorate.simulationWorker')

/** Whether this process only plays simulations. */
export const isWorker = (): boolean => workerMark in globalThis

/** Declares that simulations may take this process over. */
export const becomeWorker = (): void => void Reflect.set(globalThis, workerMark, true)

/** Called in a worker: performs the jobs that it receives, one after the other. */
export function serveJobs<Job, Result extends Serializable>(
  perform: (job: Job) => Result | Promise<Result>,
): void {
  becomeWorker()
  // The callback prevents an error if the parent has ended.
  process.on('message', async (job: Job) =>
    process.send?.(await perform(job), undefined, undefined, () => {}),
  )
}

/**
 * Performs all `jobs`, at most `processes` at a time, and passes each result to `take`. An error ends all
 * workers.
 *
 * @param worker path of a script that calls `serveJobs`
 * @throws {Error} a worker ends before it has returned its result
 */
export async function runJobs<Job extends Serializable, Result>(
  worker: string,
  jobs: Iterable<Job>,
  processes: number,
  take: (result: Result) => void,
): Promise<void> {
  const left = jobs[Symbol.iterator]()
  const work = async (child: ChildProcess): Promise<void> => {
    const ended = endOf(child)
    // If this worker gets no job, nothing else handles the rejection of `ended` when the worker is killed.
    ended.catch(() => {})
    for (let { done, value } = left.next(); done !== true; { done, value } = left.next()) {
      child.send(value)
      const [result] = await Promise.race([once(child, 'message'), ended])
      take(result as Result)
    }
  }
  const children = Array.from({ length: processes }, () => fork(worker, { serialization: 'advanced' }))
  try {
    await Promise.all(children.map(work))
  } finally {
    for (const child of children) child.kill()
  }
}

async function endOf(child: ChildProcess): Promise<never> {
  const [code, signal] = await once(child, 'exit')
  if (signal !== null) {
    throw new Error(
      `A simulation worker was killed by ${signal}. If the host ran out of memory, use fewer workers: --jobs.`,
    )
  }
  throw new Error(`A simulation worker exited with code ${code}. Its own error message is printed above.`)
}
