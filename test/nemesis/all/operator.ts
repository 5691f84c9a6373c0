// Simulates an operator who does maintenance on the group while the faults go on: taking backups, draining
// nodes, restarting services and changing the voters. Requests are retried until they succeed or time out.

import { setTimeout as sleep } from 'node:timers/promises'
import { type AdminClient, connect, ServiceError } from '@quorate/client'
import type { Journal, Nemesis } from '@quorate/testkit'
import { instantMs } from '@quorate/testkit/internal/nemesis'
import { Random } from '@quorate/testkit/internal/simulation'
import type { ServiceProcess } from '../../support/service-process.ts'
import { rootPrefix } from '../store/clients.ts'
import type { StoreOperation } from '../store/verdict.ts'
import { readBackup, saveBackup } from './backup.ts'
import { steadyNode } from './resources.ts'

export interface OperatorOptions {
  readonly nemesis: Nemesis<ServiceProcess>
  readonly journal: Journal
  readonly seed: number

  /** URL of each node's operator socket. */
  readonly urls: readonly string[]

  readonly backupFile: string

  /** Receives the contents of each backup, in the form of a read for the store's history. */
  readonly onBackup: (read: StoreOperation) => void
}

const tasks = ['backup', 'drain', 'restart', 'change-voters'] as const

type Task = (typeof tasks)[number]

const startDelayMsMax = 3000

/** Maximum time for which a node stays drained or without a vote. */
const maintenanceMsMax = 3000

/**
 * Longer than the node's own timeout for a request, which ensures that no request is still pending there once
 * we move on to the next step.
 */
const responseTimeoutMs = 30_000

export class Operator {
  /** Number of finished tasks, by kind. */
  readonly counts: Record<Task, number> = { backup: 0, drain: 0, restart: 0, 'change-voters': 0 }

  readonly #options: OperatorOptions
  readonly #random: Random
  #outcomes: Promise<PromiseSettledResult<void>[]> = Promise.resolve([])

  constructor(options: OperatorOptions) {
    this.#options = options
    this.#random = new Random(options.seed)
  }

  /** Starts one random task, or one task of each kind. Call `finishTasks` before starting any more. */
  startTasks(selection: 'one' | 'all'): void {
    const selected = selection === 'all' ? tasks : [this.#random.pick(tasks)]
    this.#outcomes = Promise.allSettled(selected.map((task) => this.#runTask(task)))
  }

  /**
   * Waits until the running tasks are done.
   *
   * @throws {Error} if a task failed or timed out
   */
  async finishTasks(): Promise<void> {
    const outcomes = await this.#outcomes

    // Empty the array, so that a second call does not throw the same error again.
    for (const outcome of outcomes.splice(0)) {
      if (outcome.status === 'rejected') throw outcome.reason
    }
  }

  async #runTask(task: Task): Promise<void> {
    const { urls, journal } = this.#options
    const node = this.#pickTargetNode(task)

    // All requests of a task go through the same node. Otherwise, a paused node could wake up and carry out a
    // step that we undid long ago.
    const url = this.#random.pick(urls)
    const maintenanceMs = this.#random.below(maintenanceMsMax)
    await sleep(this.#random.below(startDelayMsMax))

    journal.print(`${task} ${node}`)
    switch (task) {
      case 'backup':
        await this.#backUp(node)
        break
      case 'drain':
        await this.#drainAndResume(node, url, maintenanceMs)
        break
      case 'restart':
        await this.#restart(node)
        break
      case 'change-voters':
        await this.#removeAndAddVoter(node, url, maintenanceMs)
        break
    }

    journal.note(`${task} ${node} is done`)
    this.counts[task] += 1
  }

  #pickTargetNode(task: Task): number {
    const nodes = this.#options.urls.map((_, index) => index + 1)
    const candidates = task === 'restart' ? nodes.filter((node) => node !== steadyNode) : nodes
    return this.#random.pick(candidates)
  }

  async #backUp(node: number): Promise<void> {
    const { nemesis, urls, backupFile, journal, onBackup } = this.#options

    const times = await nemesis.ask(`a backup from node ${node}`, async () => {
      const invokedAt = instantMs()
      await saveBackup(urls[node - 1] as string, backupFile).catch((error: Error) => {
        // A fault may interrupt the download, but it does not explain any other error.
        if (!(error instanceof ServiceError)) journal.addViolation(`A backup is damaged: ${error.message}`)
        throw error
      })
      return { invokedAt, returnedAt: instantMs() }
    })

    const response = await readBackup(backupFile)
    onBackup({
      client: `backup from node ${node}`,
      request: { type: 'range', prefix: rootPrefix },
      invokedAt: times.invokedAt,
      outcome: { response, returnedAt: times.returnedAt },
    })
  }

  async #drainAndResume(node: number, url: string, maintenanceMs: number): Promise<void> {
    const { nemesis } = this.#options

    await nemesis.ask(`node ${node} to start draining`, () =>
      callAdmin(url, ({ submit }) => submit.drain({ node })),
    )

    await nemesis.ask(`node ${node} to be drained`, async () => {
      const { drain } = await callAdmin(url, ({ query }) => query.getDrain({ node }))
      const isDrained = drain?.effects.length === 0 && !drain.isLeading
      if (!isDrained) throw new Error(`Its drain is ${JSON.stringify(drain)}`)
      return true
    })

    await sleep(maintenanceMs)
    await nemesis.ask(`node ${node} to be resumed`, () =>
      callAdmin(url, ({ submit }) => submit.resume({ node })),
    )
  }

  async #restart(node: number): Promise<void> {
    const { nemesis } = this.#options
    const service = nemesis.services[node - 1] as ServiceProcess
    const oldPid = service.pid

    service.restart()
    await nemesis.untilWorking(
      `the service on node ${node} to exit after SIGTERM`,
      () => service.pid !== oldPid,
    )
  }

  async #removeAndAddVoter(node: number, url: string, maintenanceMs: number): Promise<void> {
    await this.#changeVoters('remove', node, url)
    await sleep(maintenanceMs)
    await this.#changeVoters('add', node, url)
  }

  #changeVoters(action: 'add' | 'remove', node: number, url: string): Promise<boolean> {
    return this.#options.nemesis.ask(`the group to ${action} the voter ${node}`, async () => {
      const response = await callAdmin(url, ({ submit }) => submit.changeVoters({ [action]: [node] }))
      if (!response.isDone) throw new Error(`The change is ${JSON.stringify(response)}`)
      return true
    })
  }
}

/** Calls the admin API over a new connection. The minimal retry deadline leaves retries to the caller. */
async function callAdmin<Result>(
  url: string,
  call: (admin: AdminClient) => Promise<Result>,
): Promise<Result> {
  await using client = connect(url, { responseTimeoutMs, deadlineMs: 1 })
  return await call(client.admin)
}
