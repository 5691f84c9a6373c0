// Applies faults to a real cluster. Faults can overlap, so they are not done and undone individually.
// Instead, each part of the cluster has a reconciler that derives its desired state from all active faults.

import type { Fault, ProcessCondition } from './faults.ts'

/**
 * Drives one part of the cluster, such as a daemon, toward its desired condition, one transition at a time.
 * If the faults change several times during a transition, the next one goes straight to the latest condition.
 */
export class Reconciler<Condition> {
  readonly #deriveCondition: (faults: readonly Fault[]) => Condition
  readonly #transitionTo: (condition: Condition) => Promise<void>
  readonly #onError: (error: Error) => void

  #desired: Condition

  /** `undefined` if unknown: during a transition, after a failed one, and after `reset`. */
  #actual: Condition | undefined

  /** The running reconciliation loop, or `undefined` while idle. */
  #loop: Promise<void> | undefined

  /**
   * @param deriveCondition returns the combined effect of the faults on this part
   * @param transitionTo puts the part into a condition, regardless of its current one
   * @param onError called when a transition fails. The next call to `setFaults` tries again
   */
  constructor(
    deriveCondition: (faults: readonly Fault[]) => Condition,
    transitionTo: (condition: Condition) => Promise<void>,
    onError: (error: Error) => void,
  ) {
    this.#deriveCondition = deriveCondition
    this.#transitionTo = transitionTo
    this.#onError = onError

    this.#desired = deriveCondition([])
    this.#actual = this.#desired
  }

  /** Starts a transition if these faults call for a different condition. Conditions are compared as JSON. */
  setFaults(faults: readonly Fault[]): void {
    this.#desired = this.#deriveCondition(faults)
    if (this.#loop === undefined && !this.#isInSync()) this.#loop = this.#reconcile()
  }

  /** Clears all faults, and restores even a part that had none, because a daemon may have crashed anyway. */
  reset(): void {
    this.#actual = undefined
    this.setFaults([])
  }

  /** Resolves once no transition is in progress. */
  async settled(): Promise<void> {
    await this.#loop
  }

  async #reconcile(): Promise<void> {
    try {
      while (!this.#isInSync()) {
        const target = this.#desired
        this.#actual = undefined
        await this.#transitionTo(target)
        this.#actual = target
      }
    } catch (error) {
      this.#onError(error as Error)
    }

    this.#loop = undefined
  }

  #isInSync(): boolean {
    return JSON.stringify(this.#desired) === JSON.stringify(this.#actual)
  }
}

/** A daemon or service that can be started and receive signals. */
export interface ControlledProcess {
  readonly running: boolean

  /** Process id, or `undefined` if there is no process. */
  readonly pid: number | undefined

  start(): Promise<void>

  /** Sends a signal. After SIGKILL, waits until the process has exited. */
  kill(signal: NodeJS.Signals): Promise<void>
}

/** Starts, kills, pauses or resumes a process, as the condition requires. */
export async function setProcessCondition(
  child: ControlledProcess,
  condition: ProcessCondition,
): Promise<void> {
  if (condition === 'dead') {
    if (child.running) await child.kill('SIGKILL')
    return
  }

  if (!child.running) await child.start()
  await child.kill(condition === 'paused' ? 'SIGSTOP' : 'SIGCONT')
}
