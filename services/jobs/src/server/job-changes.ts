// Finds the jobs that have changed, once for all watchers of a node. Many runs may start in the same second, so one
// report has all changes of a quarter of a second.

import type { JobsReplica } from '../machine/machine.ts'

const intervalMs = 250

/** Receives the name of a job; `null` if any job may have changed. */
type Listener = (job: string | null) => void

export interface JobChanges {
  /** Returns a function that removes the listener. */
  subscribe(listener: Listener): () => void
  close(): void
}

export function followJobs(replica: JobsReplica): JobChanges {
  const listeners = new Set<Listener>()
  const changed = new Set<string | null>()
  let timer: NodeJS.Timeout | undefined
  const note: Listener = (job) => {
    changed.add(job)
    timer ??= setTimeout(() => {
      for (const listener of listeners) for (const each of changed) listener(each)
      changed.clear()
      timer = undefined
    }, intervalMs)
  }
  const ends = [
    replica.changes(
      ({ jobs }) => jobs,
      ({ key }) => note(key),
    ),
    replica.changes(
      ({ runs }) => runs,
      ({ before, after }) => note((after ?? before)?.job ?? null),
    ),
    // Clients also see which nodes can run a job. So a change of a node can concern any job.
    replica.changes(
      ({ nodes }) => nodes,
      () => note(null),
    ),
    replica.on('primary', () => note(null)),
  ]
  return {
    subscribe(listener) {
      listeners.add(listener)
      return () => void listeners.delete(listener)
    },
    close() {
      clearTimeout(timer)
      for (const end of ends) end()
    },
  }
}
