// Tests the scheduler's effect by counts, which do not depend on the speed of the host.

import type { FairScheduler } from '@quorate/server/internal'

/** Lets the nodes of this process act as if each step took a whole turn. */
export class ScarceTurns implements Disposable {
  steps = 0
  /** Maximum number of steps in one turn of the event loop. */
  stepsPerTurnMax = 0
  #stepsInTurn = 0
  readonly #restore: () => void

  /**
   * @param scheduler the class that the nodes use. A test run has one copy in the sources, and one in the
   * bundled package
   */
  constructor(scheduler: typeof FairScheduler) {
    const { hasTime } = scheduler.prototype
    const isUnused = (): boolean => this.#stepsInTurn === 0
    scheduler.prototype.hasTime = function () {
      return hasTime.call(this) && isUnused()
    }
    this.#restore = () => Object.assign(scheduler.prototype, { hasTime })
  }

  readonly step = (): void => {
    this.steps += 1
    this.#stepsInTurn += 1
    this.stepsPerTurnMax = Math.max(this.stepsPerTurnMax, this.#stepsInTurn)
    if (this.#stepsInTurn === 1) {
      setImmediate(() => {
        this.#stepsInTurn = 0
      })
    }
  };

  [Symbol.dispose](): void {
    this.#restore()
  }
}
