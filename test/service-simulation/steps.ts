// Setup steps that several groups of scenarios share. Most leave the scene's client process with something
// that a fault could take away: a connection, a session, a lock, a watch or a running job.

import { setTimeout as sleep } from 'node:timers/promises'
import { JobClient, type JobSpec, type Lock, LockClient, type LockSession, type Work } from '@quorate/client'
import type { Scene } from './scene.ts'

export type HandlerStatus = 'running' | 'completed' | 'aborted'

const handlerDurationMs = 60_000
const handlerStartTimeoutMs = 10_000

/** Additional time that a commit takes in a slow group. */
export const commitDelayMs = 2_200

export function slowDownDisks({ cluster }: Scene, delayMs = commitDelayMs): void {
  for (const nodeid of cluster.nodes) cluster.diskDelaysMs.set(nodeid, delayMs)
}

/** Opens the client's connection by submitting one `give`, and returns the ledger's commands. */
export async function openLedger(scene: Scene) {
  const ledger = scene.client.part('ledger')
  await scene.act(() => ledger.submit.give())
  return ledger.submit
}

export function openSession(scene: Scene): Promise<LockSession> {
  return scene.act(() => new LockClient(scene.options).openSession())
}

/** Acquires the lock `db` in a new session. */
export function holdLock(scene: Scene): Promise<Lock> {
  return scene.act(async () => {
    const session = await openSession(scene)
    return session.acquire('db')
  })
}

/** Acquires the lock `db`, and starts a watch that keeps `seen.count` up to date with the ledger's count. */
export async function holdAndWatch(scene: Scene): Promise<{ lock: Lock; seen: { count?: number } }> {
  const lock = await holdLock(scene)

  const seen: { count?: number } = {}
  void scene.act(async () => {
    for await (const count of scene.client.part('ledger').watch.count()) seen.count = count
  })
  await scene.cluster.until('the watch starts', () => seen.count === 0)

  return { lock, seen }
}

/**
 * Starts a worker and one run of the job `task`, and waits until the handler is called.
 *
 * @returns the status of each call of the handler, in an array that is kept up to date
 */
export async function startRun(scene: Scene, spec: JobSpec = {}): Promise<HandlerStatus[]> {
  const statuses: HandlerStatus[] = []
  const task = async ({ signal }: Work): Promise<void> => {
    const index = statuses.length
    statuses.push('running')

    const completion = sleep(handlerDurationMs, 'completed' as const, { signal })
    statuses[index] = await completion.catch(() => 'aborted' as const)
  }
  void scene.act(() => new JobClient(scene.options).work({ task }))

  const jobs = new JobClient(await scene.addIdentity('scheduler', 'operator'))
  await jobs.put('task', { ...spec, handler: 'task' })
  await jobs.run('task')

  await scene.cluster.until('the handler starts', () => statuses.length > 0, handlerStartTimeoutMs)
  return statuses
}
