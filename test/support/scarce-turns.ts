// Lets tests check the scheduler by counting instead of timing, so that the host's speed does not matter.
// A *step* is a unit of work that the test reports, and a *turn* is one iteration of the event loop.

import { FairScheduler } from '@quorate/server/internal'

/** Until it is disposed, makes all schedulers in this process act as if one step used up a whole turn. */
export class ScarceTurns implements Disposable {
  steps = 0

  /** The most steps seen in a single turn so far. */
  stepsPerTurnMax = 0

  #stepsInTurn = 0
  readonly #restore: () => void

  constructor() {
    const { hasTime } = FairScheduler.prototype
    const isTurnUnused = (): boolean => this.#stepsInTurn === 0

    FairScheduler.prototype.hasTime = function () {
      return hasTime.call(this) && isTurnUnused()
    }
    this.#restore = () => Object.assign(FairScheduler.prototype, { hasTime })
  }

  /** Records a step. It is bound to the instance, so that it can be passed as a callback. */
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
