// Runs the job state machine without replicas. `Jobs` has a shorthand for each command that the tests need.
//
// A *run* is one execution of a job, and may take several *attempts*. The machine requests each attempt as an
// *effect*, which a node would normally perform. Here, the test starts and finishes the effects instead.

import type { JobSpec } from '@quorate/client'
import { parseDuration } from '@quorate/client/base'
import { Rejection } from '@quorate/core'
import { MachineStage } from '@quorate/testkit'
import { effectKey } from './attempts.ts'
import { jobs } from './machine.ts'
import { label } from './nodes.ts'
import { outputOf } from './output.ts'
import { type AttemptResult, type Job, type Run, runKey } from './state.ts'

const nodeids = [1, 2, 3]
const succeeded: AttemptResult = { ok: true, exitCode: 0, message: '' }

/** Simulates three nodes that can run jobs with a shell command. The test decides each run's outcome. */
export class Jobs {
  readonly stage: MachineStage<typeof jobs>
  readonly #startMs: number

  constructor(start = '2026-01-01T00:00:00Z') {
    this.#startMs = Date.parse(start)
    this.stage = new MachineStage(jobs, { startMs: this.#startMs, nodeids })

    for (const nodeid of nodeids) {
      this.stage.from(nodeid).announce({ labels: [label.command], host: `host${nodeid}` })
    }
  }

  /** Adds or changes a job. No test executes its command. */
  put(name: string, spec: JobSpec): void {
    this.stage.submit.put({ name, spec: { command: 'true', ...spec }, condition: 'any', by: 'ann' })
  }

  remove = (name: string): void => this.stage.submit.remove({ name, condition: 'any', by: 'ann' })
  pause = (name: string, isPaused = true): void => this.stage.submit.setPaused({ name, isPaused, by: 'ann' })
  run = (name: string): readonly number[] => this.stage.submit.run({ name, by: 'ann' }).runs
  stop = (run: number): void => this.stage.submit.stopRun({ run, by: 'ann' })

  /** Lets time pass while the group is available. */
  pass(duration: string): void {
    this.stage.advance(parseDuration(duration))
  }

  /** Lets time pass while the nodes are down, or have no quorum. */
  outage(duration: string): void {
    this.stage.loseQuorum(parseDuration(duration))
    this.stage.advance(0)
  }

  /** Makes the wall clocks of all nodes jump, without any time passing. */
  setClocks(direction: 'forward' | 'back', duration: string): void {
    const ms = parseDuration(duration) * (direction === 'back' ? -1 : 1)
    this.stage.setClocks(this.stage.clocksAheadMs + ms)
    this.stage.advance(0)
  }

  /** Starts a run's current attempt on a node. Returns false if the group rejects the start. */
  begin(run: number, nodeid = 1): boolean {
    const { attempt } = this.get(run)
    const token = this.stage.startEffect(this.effect(run))

    const accepted = this.stage.from(nodeid).report({ begun: [{ run, attempt, token }], output: [] })
    return accepted.begun.length === 1
  }

  /** Finishes a run's current attempt, successfully by default. */
  end(run: number, result: Partial<AttemptResult> = {}): void {
    this.stage.endEffect(this.effect(run), { status: 'done', result: { ...succeeded, ...result } })
    this.stage.advance(0)
  }

  fail(run: number): void {
    this.end(run, { ok: false, exitCode: 1, message: 'Exit code 1' })
  }

  /** Simulates the loss of the node that runs the current attempt. */
  lose(run: number): void {
    this.stage.endEffect(this.effect(run), { status: 'lost' })
    this.stage.advance(0)
  }

  /** Returns the key of a run's effect. */
  effect = (run: number): string => effectKey(this.get(run))

  /** Ids of the runs that have an effect, as strings. */
  get attempted(): string[] {
    // An effect's key has the form `run 7 of backup`.
    return this.stage.effects.map((key) => `${key.split(' ')[1]}`)
  }

  get(run: number): Run {
    return this.stage.state.runs.get(runKey(run)) as Run
  }

  runs(): Run[] {
    return [...this.stage.state.runs].map(([, run]) => run)
  }

  job(name: string): Job {
    return this.stage.state.jobs.get(name) as Job
  }

  /** Returns the history of a job as lines such as `02:00 succeeded`, the oldest first. */
  history(name: string): string[] {
    return [...this.stage.state.runs.where('job', name)].map(([, { dueMs, untilMs, status }]) => {
      const until = untilMs === null ? '' : `-${this.#formatTime(untilMs)}`
      return `${this.#formatTime(dueMs)}${until} ${status}`
    })
  }

  output = (run: number): string => outputOf(this.stage.state, this.get(run))

  /**
   * Formats a time as `02:00`, or as `01-31 02:00` on any day but the first. Seconds and milliseconds appear
   * only if needed.
   */
  #formatTime(ms: number): string {
    const [date, time] = new Date(ms).toISOString().split('T') as [string, string]
    const shortTime = time.replace(/(:00)?\.000Z$/, '').replace('Z', '')
    const monthAndDay = date.slice('YYYY-'.length)

    const isFirstDay = new Date(this.#startMs).toISOString().startsWith(date)
    return isFirstDay ? shortTime : `${monthAndDay} ${shortTime}`
  }
}

/** Returns the code that a command is rejected with; `null` if it is not rejected. */
export function codeOf(command: () => unknown): string | null {
  try {
    command()
    return null
  } catch (error) {
    if (error instanceof Rejection) return error.code
    throw error
  }
}
