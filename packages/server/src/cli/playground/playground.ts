// A group to play with: causes faults on a stage, and follows what the replicas do.

import { setTimeout as sleep } from 'node:timers/promises'
import type { PlaygroundNode, PlaygroundReport, PlaygroundState } from '@quorate/page'
import { RequestError } from '../../errors.ts'
import type { Stage } from './stage.ts'

export const nodeids: readonly number[] = [1, 2, 3]

export const actions = ['crash', 'wipe', 'restart', 'isolate', 'reconnect'] as const

export type Action = (typeof actions)[number]

/** A step of a guided tour. */
export interface TourStep {
  readonly title: string
  /** Acts, and waits for the effect. Returns a short report on what has happened. */
  run(playground: Playground): Promise<string>
}

/** Interval at which the nodes are asked for their reports, in milliseconds. */
const pollMs = 80

/** Timeout of `until`. */
const timeoutMs = 120_000

export class Playground {
  readonly stage: Stage
  /** Fires when the playground stops. */
  readonly signal: AbortSignal
  readonly #steps: readonly TourStep[]
  readonly #processes = new Map<number, PlaygroundNode['process']>()
  readonly #isolated = new Set<number>()
  #outcomes: string[] = []
  #agreement: PlaygroundState['agreement'] = null
  #hasDiverged = false
  #lastAction: Promise<unknown> = Promise.resolve()
  #isTouring = false

  /** @param signal cancels all waits */
  constructor(stage: Stage, steps: readonly TourStep[], signal: AbortSignal) {
    this.stage = stage
    this.#steps = steps
    this.signal = signal
  }

  /** Yields the state again and again. @param isSlow true keeps the nodes in slow motion meanwhile */
  async *follow(isSlow = false): AsyncGenerator<PlaygroundState> {
    for (; !this.signal.aborted; await sleep(pollMs)) yield await this.#read(isSlow)
  }

  /**
   * Waits until `select` returns a truthy value, and returns that.
   *
   * @param select gets the reports of the nodes 1, 2 and 3
   * @throws {Error} it takes two minutes. The message contains `what`
   */
  async until<T>(
    what: string,
    select: (reports: (PlaygroundReport | null)[], state: PlaygroundState) => T,
  ): Promise<NonNullable<Exclude<T, false>>> {
    const endMs = performance.now() + timeoutMs
    for await (const state of this.follow()) {
      const found = select(
        state.nodes.map(({ report }) => report),
        state,
      )
      if (found) return found as NonNullable<Exclude<T, false>>
      if (performance.now() > endMs) throw new Error(`Waited ${timeoutMs / 1000} s in vain until ${what}`)
    }
    throw this.signal.reason
  }

  /**
   * Causes a fault or repairs it, after all earlier actions. Does nothing if the node is in that state
   * already.
   *
   * @throws {RequestError} `last-copies`: the group could not recover from this wipe
   */
  act(action: Action, node: number): Promise<void> {
    const done = this.#lastAction.then(() => this.#act(action, node))
    this.#lastAction = done.catch(() => 'the caller gets the error')
    return done
  }

  /** Restarts and reconnects all nodes, and waits until they have the same state. Returns its index. */
  async recover(): Promise<number> {
    for (const action of ['reconnect', 'restart'] as const) {
      for (const node of nodeids) await this.act(action, node)
    }
    return this.until('all nodes have the same state', (_, { agreement }) => agreement?.index)
  }

  /** @throws {RequestError} `node-down` */
  async setKey(node: number, key: string, value: number): Promise<void> {
    if (this.#processOf(node) !== 'running') {
      throw new RequestError(409, 'node-down', `Node ${node} is down, and so is its CMAP. Restart it first`)
    }
    await this.stage.setKey(node, key, value)
  }

  /**
   * Runs the next step of the tour, or its first after the last. Returns the outcome.
   *
   * @throws {RequestError} `no-step`: a step is still running, or there is no tour
   */
  async runStep(): Promise<string> {
    if (this.#outcomes.length === this.#steps.length) this.#outcomes = []
    const step = this.#steps[this.#outcomes.length]
    if (step === undefined || this.#isTouring) {
      throw new RequestError(409, 'no-step', step ? 'A step is still running' : 'This service has no tour')
    }
    this.#isTouring = true
    try {
      const outcome = await step.run(this)
      this.#outcomes.push(outcome)
      return outcome
    } finally {
      this.#isTouring = false
    }
  }

  /** Waits for the current action, and then stops all nodes. */
  async close(): Promise<void> {
    await this.#lastAction
    await this.stage.close()
  }

  async #act(action: Action, node: number): Promise<void> {
    this.signal.throwIfAborted()
    if (action === 'isolate' || action === 'reconnect') return this.#setIsolated(node, action === 'isolate')
    if (action === 'restart') return this.#restart(node)
    if (action === 'wipe') await this.#checkCopies(node)
    const isRunning = this.#processOf(node) === 'running'
    if (action === 'crash' && !isRunning) return
    // Show the outcome immediately, because a node that is cut off needs seconds to close.
    this.#processes.set(node, action === 'wipe' ? 'wiped' : 'crashed')
    try {
      if (isRunning) await this.stage.crash(node)
      if (action === 'wipe') await this.stage.wipe(node)
    } catch (error) {
      this.#processes.set(node, 'crashed')
      throw error
    }
  }

  async #restart(node: number): Promise<void> {
    const before = this.#processOf(node)
    if (before === 'running') return
    this.#processes.set(node, 'starting')
    try {
      await this.stage.restart(node)
      this.#processes.set(node, 'running')
    } catch (error) {
      this.#processes.set(node, before)
      throw error
    }
  }

  #setIsolated(node: number, isIsolated: boolean): Promise<void> {
    if (isIsolated) this.#isolated.add(node)
    else this.#isolated.delete(node)
    const connected = nodeids.filter((each) => !this.#isolated.has(each))
    const components = [connected, ...[...this.#isolated].map((each) => [each])]
    return this.stage.partition(components.filter(({ length }) => length > 0))
  }

  /** After the loss of a second disk, only `force` could restart the group. */
  async #checkCopies(wiped: number): Promise<void> {
    const { nodes } = await this.#read(false)
    const weak = nodes.find(
      ({ node, report, isIsolated }) => node !== wiped && (isIsolated || !report?.isPrimary),
    )
    if (weak === undefined) return
    const message = `Three nodes survive the loss of one disk, but only with the two others. Bring node ${weak.node} back first`
    throw new RequestError(409, 'last-copies', message)
  }

  #processOf(node: number): PlaygroundNode['process'] {
    return this.#processes.get(node) ?? 'running'
  }

  async #read(isSlow: boolean): Promise<PlaygroundState> {
    const reports = await Promise.all(nodeids.map((node) => this.stage.report(node, isSlow)))
    const nodes = nodeids.map((node, place) => {
      const process = this.#processOf(node)
      const report = (process === 'running' || process === 'starting') && reports[place]
      return { node, process, isIsolated: this.#isolated.has(node), report: report || null }
    })
    this.#compareDigests(nodes)
    const tour = this.#steps.map(({ title }, place) => ({ title, outcome: this.#outcomes[place] ?? null }))
    return { stage: this.stage.kind, nodes, agreement: this.#agreement, hasDiverged: this.#hasDiverged, tour }
  }

  /** Nodes apply an entry at slightly different times. Between these, the last agreement stays. */
  #compareDigests(nodes: readonly PlaygroundNode[]): void {
    const [first, ...others] = nodes.map(({ report, isIsolated }) =>
      report?.isPrimary && !isIsolated ? report : null,
    )
    if (!first || others.includes(null)) this.#agreement = null
    else if (others.every((each) => each?.applied === first.applied)) {
      const isEqual = others.every((each) => each?.digest === first.digest)
      this.#hasDiverged = !isEqual
      this.#agreement = isEqual ? { index: first.applied, digest: first.digest } : null
    }
  }
}
