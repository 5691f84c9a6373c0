// Limits how long sending may occupy one turn of the event loop. Without this limit, a fast sender would
// starve everything else in the process, including the delivery of its own messages.

const budgetMs = 5

/** The clock starts only after this many sends, because timing every turn would cost 10% of throughput. */
const untimedSendsMax = 32

export class SendBudget {
  readonly #onRenewed: () => void
  #untimedSends = 0

  /** When this turn's budget runs out, or `undefined` if the clock has not been started. */
  #deadlineMs: number | undefined

  /** @param onRenewed called after each timed turn, when sending can resume */
  constructor(onRenewed: () => void) {
    this.#onRenewed = onRenewed
  }

  /** Charges one CPG message to the budget. Returns false if the message has to wait for the next turn. */
  trySpend(): boolean {
    if (this.#untimedSends < untimedSendsMax) {
      this.#untimedSends += 1
      return true
    }

    if (this.#deadlineMs === undefined) {
      this.#startClock()
      return true
    }

    return performance.now() <= this.#deadlineMs
  }

  /** A delivery shows that receiving is not being starved, so it allows another series of untimed sends. */
  recordDelivery(): void {
    this.#untimedSends = 0
  }

  #startClock(): void {
    this.#deadlineMs = performance.now() + budgetMs

    setImmediate(() => {
      this.#deadlineMs = undefined
      this.#untimedSends = 0
      this.#onRenewed()
    })
  }
}
