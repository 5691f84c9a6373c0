// Three bare replicas (replica-program.ts), each of which also writes.

import { join } from 'node:path'
import type { ReplicaStatus } from '@quorate/core'
import type { CorosyncCluster } from '@quorate/testkit'
import { equal, is, ok } from 'uvu/assert'
import type { Remote } from '../support/remote.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { waitUntil } from '../support/wait-until.ts'
import { type Build, startProgram } from './builds.ts'
import type { Orders, ReplicaEvent } from './replica-program.ts'
import type { Group } from './rolling-upgrade.ts'

type Program = Remote<ReplicaEvent>

/** Number of writes and of compared states that count as progress. */
const progressMin = 20

export class ReplicaGroup implements Group {
  readonly #cluster: CorosyncCluster
  readonly #folder = temporaryFolder('upgrade')

  /** The running programs, by node id. */
  readonly #running = new Map<number, Program>()

  /** All programs, including those that were stopped. */
  readonly #programs: Program[] = []

  constructor(cluster: CorosyncCluster) {
    this.#cluster = cluster
  }

  /** The ids of all confirmed writes. */
  get confirmed(): string[] {
    return this.#programs.flatMap(({ events }) => listConfirmed(events))
  }

  program(nodeid: number): Program {
    return this.#running.get(nodeid) as Program
  }

  async start(nodeid: number, build: Build): Promise<void> {
    const program = await startProgram<ReplicaEvent>(this.#cluster.node(nodeid), 'replica-program', build)
    this.#programs.push(program)
    this.#running.set(nodeid, program)
    await program.call('open', join(this.#folder, `${nodeid}`))
  }

  async stop(nodeid: number): Promise<void> {
    const program = this.program(nodeid)
    this.#running.delete(nodeid)

    await program.call('stopLoad')
    await program.call('close')
    await program.kill()
  }

  status(nodeid: number): Promise<ReplicaStatus> {
    return this.program(nodeid).call('status')
  }

  read(nodeid: number): Promise<Orders> {
    return this.program(nodeid).call('read')
  }

  /** Waits until every running replica has written, both timers have fired, and states were compared. */
  async waitForProgress(): Promise<void> {
    const programs = [...this.#running.values()]
    const marks = programs.map((program) => ({ program, from: program.events.length }))
    const logMarks = programs.map((program) => ({ program, from: program.stderr.length }))
    const [first] = programs as [Program]
    const { ticks } = await first.call<Orders>('read')

    await waitUntil(() => {
      this.#checkHealth()
      const recent = marks.map(({ program, from }) => program.events.slice(from))
      const haveWritten = recent.every((events) => listConfirmed(events).length >= progressMin)
      return haveWritten && countCommonIndexes(recent) >= progressMin
    })
    await waitUntil(async () => {
      this.#checkHealth()
      const { cron, chain } = (await first.call<Orders>('read')).ticks
      return cron > ticks.cron && chain > ticks.chain
    })

    for (const { program, from } of logMarks) {
      const hasLogged = (name: string) => new RegExp(`^\\d+ ${name}$`, 'm').test(program.stderr.slice(from))
      await waitUntil(() => ['order', 'cron', 'chain'].every(hasLogged), 'the log lines of the machine')
    }
  }

  /** Fails if a program has exited or reported a problem, or if any two had different states at one index. */
  #checkHealth(): void {
    const digests = new Map<number, number>()
    for (const { events } of this.#programs) {
      equal(
        events.filter(({ type }) => type === 'problem'),
        [],
      )

      for (const event of events) {
        if (event.type !== 'digest') continue

        is(
          event.digest,
          digests.get(event.index) ?? event.digest,
          `The states differ at entry ${event.index}`,
        )
        digests.set(event.index, event.digest)
      }
    }

    for (const [nodeid, { running, stderr }] of this.#running) {
      ok(running, `The replica on node ${nodeid} has exited: ${stderr.slice(-2_000)}`)
    }
  }
}

function listConfirmed(events: readonly ReplicaEvent[]): string[] {
  return events.flatMap((event) => (event.type === 'confirmed' ? [event.id] : []))
}

/** Counts the indexes for which each list has a digest. */
function countCommonIndexes(lists: readonly ReplicaEvent[][]): number {
  const [first = [], ...others] = lists.map(
    (events) => new Set(events.flatMap((event) => (event.type === 'digest' ? [event.index] : []))),
  )
  return [...first].filter((index) => others.every((indexes) => indexes.has(index))).length
}
