import type { Fault, ProcessCondition } from './faults.ts'

/**
 * Moves one part of the cluster, such as a daemon, into the condition that the current faults cause. If the
 * faults change during a move, the next move leads directly to the latest condition.
 */
export class Reconciler<Condition> {
  readonly #conditionUnder: (faults: readonly Fault[]) => Condition
  readonly #move: (condition: Condition) => Promise<void>
  readonly #failed: (error: Error) => void
  #wanted: Condition
  /** `undefined` during a move, and after a move has failed. */
  #reached: Condition | undefined
  #moving: Promise<void> | undefined

  /**
   * @param conditionUnder returns the condition that these faults cause together
   * @param move brings the part into a condition, whatever its current one is
   * @param failed called when a move fails; the next call of `want` tries again
   */
  constructor(
    conditionUnder: (faults: readonly Fault[]) => Condition,
    move: (condition: Condition) => Promise<void>,
    failed: (error: Error) => void,
  ) {
    this.#conditionUnder = conditionUnder
    this.#wanted = this.#reached = conditionUnder([])
    this.#move = move
    this.#failed = failed
  }

  /** Moves the part if these faults change its condition. Conditions are compared as JSON. */
  want(faults: readonly Fault[]): void {
    this.#wanted = this.#conditionUnder(faults)
    if (this.#moving === undefined && !this.#isThere()) this.#moving = this.#run()
  }

  /**
   * Ends all faults. Moves even a part without faults: a daemon, for example, may have crashed on its own.
   */
  renew(): void {
    this.#reached = undefined
    this.want([])
  }

  /** Resolves when the part has stopped moving. */
  async settled(): Promise<void> {
    await this.#moving
  }

  async #run(): Promise<void> {
    try {
      while (!this.#isThere()) {
        const target = this.#wanted
        this.#reached = undefined
        await this.#move(target)
        this.#reached = target
      }
    } catch (error) {
      this.#failed(error as Error)
    }
    this.#moving = undefined
  }

  #isThere(): boolean {
    return JSON.stringify(this.#wanted) === JSON.stringify(this.#reached)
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

/** Starts, kills, pauses or continues a process, as the condition requires. */
export async function bringInto(subject: ControlledProcess, condition: ProcessCondition): Promise<void> {
  if (condition === 'dead') {
    if (subject.running) await subject.kill('SIGKILL')
    return
  }
  if (!subject.running) await subject.start()
  await subject.kill(condition === 'paused' ? 'SIGSTOP' : 'SIGCONT')
}
