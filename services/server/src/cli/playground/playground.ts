// The playground lets a developer inject faults into a three-node group and watch the replicas react.
//
// The nodes run on a stage (see stage.ts), which carries out the faults. The playground applies one action at
// a time, tracks which nodes are down or isolated, and combines the nodes' reports into the state that the
// web page shows. It can also run a tour, a scripted series of such actions.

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

  /** Performs the step and waits for it to take effect. Returns a short description of the outcome. */
  run(playground: Playground): Promise<string>
}

interface ReadOptions {
  /** Keeps the nodes in slow motion for as long as their state is being polled. */
  readonly isSlow?: boolean
}

const pollIntervalMs = 80
const waitTimeoutMs = 120_000

export class Playground {
  readonly stage: Stage

  /** Fires when the playground stops, which cancels all waits. */
  readonly signal: AbortSignal

  readonly #tour: Tour
  readonly #processStates = new Map<number, PlaygroundNode['process']>()
  readonly #isolatedNodes = new Set<number>()

  /** Resolves when all queued actions have finished. Never rejects. */
  #actionQueue: Promise<void> = Promise.resolve()

  /** The last index at which all nodes had the same digest, or `null` while a node is away or differs. */
  #agreement: PlaygroundState['agreement'] = null

  #hasDiverged = false

  constructor(stage: Stage, steps: readonly TourStep[], signal: AbortSignal) {
    this.stage = stage
    this.#tour = new Tour(steps)
    this.signal = signal
  }

  /** Polls the nodes and yields their state, changed or not, until the playground stops. */
  async *follow(options: ReadOptions = {}): AsyncGenerator<PlaygroundState> {
    while (!this.signal.aborted) {
      yield await this.#refreshState(options)
      await sleep(pollIntervalMs)
    }
  }

  /**
   * Waits until `select` returns a truthy value, and returns that value.
   *
   * @param description the awaited condition, for the error message
   * @param select receives the reports of nodes 1, 2 and 3, and the whole state
   * @throws {Error} if the condition is not met within two minutes
   */
  async until<T>(
    description: string,
    select: (reports: (PlaygroundReport | null)[], state: PlaygroundState) => T,
  ): Promise<NonNullable<Exclude<T, false>>> {
    const deadlineMs = performance.now() + waitTimeoutMs

    for await (const state of this.follow()) {
      const reports = state.nodes.map(({ report }) => report)
      const result = select(reports, state)
      if (result) return result as NonNullable<Exclude<T, false>>

      if (performance.now() > deadlineMs) {
        throw new Error(`Waited ${waitTimeoutMs / 1000} s in vain until ${description}`)
      }
    }

    throw this.signal.reason
  }

  /**
   * Injects or repairs a fault once all earlier actions have finished. Has no effect if the node is already
   * in the requested state.
   *
   * @throws {RequestError} `last-copies` if the group could not recover from a wipe
   */
  act(action: Action, node: number): Promise<void> {
    const result = this.#actionQueue.then(() => this.#perform(action, node))

    // A failure goes to the caller, and must not block later actions.
    this.#actionQueue = result.catch(() => {})
    return result
  }

  /** Reconnects and restarts all nodes, and waits until they agree on a state. Returns its log index. */
  async recover(): Promise<number> {
    for (const node of nodeids) await this.act('reconnect', node)
    for (const node of nodeids) await this.act('restart', node)

    return this.until('all nodes have the same state', (_, { agreement }) => agreement?.index)
  }

  /**
   * Writes a key to a node's CMAP, Corosync's configuration map.
   *
   * @throws {RequestError} `node-down` if the node is not running
   */
  async setKey(node: number, key: string, value: number): Promise<void> {
    if (this.#processStateOf(node) !== 'running') {
      throw new RequestError(409, 'node-down', `Node ${node} is down, and so is its CMAP. Restart it first`)
    }

    await this.stage.setKey(node, key, value)
  }

  /**
   * Runs the next step of the tour and returns its outcome. After the last step, the tour starts over.
   *
   * @throws {RequestError} `no-step` if a step is still running, or there is no tour
   */
  runStep(): Promise<string> {
    return this.#tour.runNextStep(this)
  }

  /** Waits for the queued actions, and then stops all nodes. */
  async close(): Promise<void> {
    await this.#actionQueue
    await this.stage.close()
  }

  async #perform(action: Action, node: number): Promise<void> {
    this.signal.throwIfAborted()

    switch (action) {
      case 'crash':
        return this.#crash(node)
      case 'wipe':
        return this.#wipe(node)
      case 'restart':
        return this.#restart(node)
      case 'isolate':
        this.#isolatedNodes.add(node)
        return this.#applyPartition()
      case 'reconnect':
        this.#isolatedNodes.delete(node)
        return this.#applyPartition()
    }
  }

  async #crash(node: number): Promise<void> {
    if (this.#processStateOf(node) !== 'running') return

    // Show the outcome immediately, because a node that is cut off takes seconds to close.
    this.#processStates.set(node, 'crashed')
    await this.stage.crash(node)
  }

  async #wipe(node: number): Promise<void> {
    await this.#checkWipeIsSafe(node)

    const wasRunning = this.#processStateOf(node) === 'running'
    this.#processStates.set(node, 'wiped')
    try {
      if (wasRunning) await this.stage.crash(node)
      await this.stage.wipe(node)
    } catch (error) {
      this.#processStates.set(node, 'crashed')
      throw error
    }
  }

  async #restart(node: number): Promise<void> {
    const previousState = this.#processStateOf(node)
    if (previousState === 'running') return

    this.#processStates.set(node, 'starting')
    try {
      await this.stage.restart(node)
      this.#processStates.set(node, 'running')
    } catch (error) {
      this.#processStates.set(node, previousState)
      throw error
    }
  }

  /** Puts each isolated node into its own network component, and all other nodes into a shared one. */
  #applyPartition(): Promise<void> {
    const components = [...this.#isolatedNodes].map((node) => [node])
    const connected = nodeids.filter((node) => !this.#isolatedNodes.has(node))
    if (connected.length > 0) components.unshift(connected)

    return this.stage.partition(components)
  }

  /** Both other nodes must be healthy, because only a recovery can revive a group that lost two disks. */
  async #checkWipeIsSafe(target: number): Promise<void> {
    const { nodes } = await this.#refreshState()
    const unhealthy = nodes.find((peer) => peer.node !== target && !isHealthy(peer))
    if (unhealthy === undefined) return

    const message = `Three nodes survive the loss of one disk, but only with the two others. Bring node ${unhealthy.node} back first`
    throw new RequestError(409, 'last-copies', message)
  }

  #processStateOf(node: number): PlaygroundNode['process'] {
    return this.#processStates.get(node) ?? 'running'
  }

  async #refreshState({ isSlow = false }: ReadOptions = {}): Promise<PlaygroundState> {
    const reports = await Promise.all(nodeids.map((node) => this.stage.report(node, isSlow)))
    const nodes = nodeids.map((node, index) => this.#describeNode(node, reports[index] ?? null))
    this.#updateAgreement(nodes)

    return {
      stage: this.stage.kind,
      nodes,
      agreement: this.#agreement,
      hasDiverged: this.#hasDiverged,
      tour: this.#tour.describe(),
    }
  }

  #describeNode(node: number, report: PlaygroundReport | null): PlaygroundNode {
    const process = this.#processStateOf(node)
    const isAlive = process === 'running' || process === 'starting'
    return { node, process, isIsolated: this.#isolatedNodes.has(node), report: isAlive ? report : null }
  }

  #updateAgreement(nodes: readonly PlaygroundNode[]): void {
    const reference = nodes[0]?.report
    if (!reference || !nodes.every(isHealthy)) {
      this.#agreement = null
      return
    }

    // Nodes apply an entry at slightly different times. Keep the last result until they are level again.
    const { applied, digest } = reference
    if (nodes.some(({ report }) => report?.applied !== applied)) return

    this.#hasDiverged = nodes.some(({ report }) => report?.digest !== digest)
    this.#agreement = this.#hasDiverged ? null : { index: applied, digest }
  }
}

function isHealthy({ report, isIsolated }: PlaygroundNode): boolean {
  return !isIsolated && report?.isPrimary === true
}

/** Tracks the progress through a tour. A step that fails remains the next step. */
class Tour {
  readonly #steps: readonly TourStep[]

  /** The outcomes of the completed steps. Its length is therefore the index of the next step. */
  #outcomes: string[] = []

  #isStepRunning = false

  constructor(steps: readonly TourStep[]) {
    this.#steps = steps
  }

  describe(): PlaygroundState['tour'] {
    return this.#steps.map(({ title }, index) => ({ title, outcome: this.#outcomes[index] ?? null }))
  }

  async runNextStep(playground: Playground): Promise<string> {
    if (this.#outcomes.length === this.#steps.length) this.#outcomes = []

    const step = this.#steps[this.#outcomes.length]
    if (step === undefined) throw new RequestError(409, 'no-step', 'This service has no tour')
    if (this.#isStepRunning) throw new RequestError(409, 'no-step', 'A step is still running')

    this.#isStepRunning = true
    try {
      const outcome = await step.run(playground)
      this.#outcomes.push(outcome)
      return outcome
    } finally {
      this.#isStepRunning = false
    }
  }
}
