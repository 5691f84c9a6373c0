// An operator who works on the group during the faults: backups, drains, restarts and changes of the voters.

import { setTimeout as sleep } from 'node:timers/promises'
import { type AdminClient, connect, ServiceError } from '@quorate/client'
import type { Journal, Nemesis } from '@quorate/testkit'
import { instantMs } from '@quorate/testkit/internal/nemesis'
import { Random } from '@quorate/testkit/internal/simulation'
import type { ServiceProcess } from '../../support/service-process.ts'
import { root } from '../store/clients.ts'
import type { Recorded } from '../store/verdict.ts'
import { readBackup, takeBackup } from './backup.ts'
import { steadyNode } from './resources.ts'

export interface OperatorOptions {
  readonly nemesis: Nemesis<ServiceProcess>
  readonly journal: Journal
  readonly seed: number
  /** URL of the operator's socket of each node. */
  readonly urls: readonly string[]
  readonly backupFile: string
  /** Receives the keys of each backup, as a read of the store. */
  readonly onBackup: (read: Recorded) => void
}

const tasks = ['backup', 'drain', 'restart', 'change-voters'] as const

type Task = (typeof tasks)[number]

/** Longest time in ms before a task begins, and for which a node stays drained or without a vote. */
const pauseMsMax = 3000

export class Operator {
  /** Number of finished tasks, by kind. */
  readonly counts: Record<Task, number> = { backup: 0, drain: 0, restart: 0, 'change-voters': 0 }
  readonly #options: OperatorOptions
  readonly #random: Random
  #working: Promise<PromiseSettledResult<void>[]> = Promise.resolve([])

  constructor(options: OperatorOptions) {
    this.#options = options
    this.#random = new Random(options.seed)
  }

  /** Begins one random task, or one of each kind. */
  begin(which: 'one' | 'all'): void {
    const chosen = which === 'all' ? tasks : [this.#random.pick(tasks)]
    this.#working = Promise.allSettled(chosen.map((task) => this.#perform(task)))
  }

  /**
   * Waits until the tasks are done.
   *
   * @throws {Error} a task has failed, or takes too long
   */
  async finish(): Promise<void> {
    for (const outcome of (await this.#working).splice(0)) {
      if (outcome.status === 'rejected') throw outcome.reason
    }
  }

  async #perform(task: Task): Promise<void> {
    const { urls, journal } = this.#options
    const random = this.#random
    const nodes = urls.map((_, place) => place + 1)
    const node = random.pick(nodes.filter((each) => task !== 'restart' || each !== steadyNode))
    // One node gets all requests of a task. Otherwise, a paused node could later carry out a step that is
    // long undone.
    const url = random.pick(urls)
    const lastsMs = random.below(pauseMsMax)
    await sleep(random.below(pauseMsMax))
    journal.print(`${task} ${node}`)
    if (task === 'backup') await this.#backUp(node)
    else if (task === 'drain') await this.#drain(node, url, lastsMs)
    else if (task === 'restart') await this.#restart(node)
    else await this.#changeVoters(node, url, lastsMs)
    journal.note(`${task} ${node} is done`)
    this.counts[task] += 1
  }

  async #backUp(node: number): Promise<void> {
    const { nemesis, urls, backupFile, journal, onBackup } = this.#options
    const times = await nemesis.ask(`a backup from node ${node}`, async () => {
      const invokedAt = instantMs()
      await takeBackup(urls[node - 1] as string, backupFile).catch((error: Error) => {
        if (!(error instanceof ServiceError)) journal.addViolation(`A backup is damaged: ${error.message}`)
        throw error
      })
      return { invokedAt, returnedAt: instantMs() }
    })
    onBackup({
      client: `backup from node ${node}`,
      request: { type: 'range', prefix: root },
      invokedAt: times.invokedAt,
      outcome: { response: await readBackup(backupFile), returnedAt: times.returnedAt },
    })
  }

  async #drain(node: number, url: string, lastsMs: number): Promise<void> {
    const { nemesis } = this.#options
    await nemesis.ask(`node ${node} to begin its drain`, () =>
      request(url, ({ submit }) => submit.drain({ node })),
    )
    await nemesis.ask(`node ${node} to be drained`, async () => {
      const { drain } = await request(url, ({ query }) => query.getDrain({ node }))
      if (drain?.effects.length !== 0 || drain.isLeading) {
        throw new Error(`Its drain is ${JSON.stringify(drain)}`)
      }
      return true
    })
    await sleep(lastsMs)
    await nemesis.ask(`node ${node} to be resumed`, () =>
      request(url, ({ submit }) => submit.resume({ node })),
    )
  }

  async #restart(node: number): Promise<void> {
    const { nemesis } = this.#options
    const service = nemesis.services[node - 1] as ServiceProcess
    const { pid } = service
    service.restart()
    await nemesis.untilWorking(`the service on node ${node} to end after SIGTERM`, () => service.pid !== pid)
  }

  async #changeVoters(node: number, url: string, lastsMs: number): Promise<void> {
    const change = (how: 'add' | 'remove') =>
      this.#options.nemesis.ask(`the group to ${how} the voter ${node}`, async () => {
        const response = await request(url, ({ submit }) => submit.changeVoters({ [how]: [node] }))
        if (!response.isDone) throw new Error(`The change is ${JSON.stringify(response)}`)
        return true
      })
    await change('remove')
    await sleep(lastsMs)
    await change('add')
  }
}

/**
 * A node gives up a request by itself before this time, in ms. So no request of a finished step is left in
 * it.
 */
const responseTimeoutMs = 30_000

async function request<Result>(url: string, call: (admin: AdminClient) => Promise<Result>): Promise<Result> {
  await using client = connect(url, { responseTimeoutMs, deadlineMs: 1 })
  return await call(client.admin)
}
