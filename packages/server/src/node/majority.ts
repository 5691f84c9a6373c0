import type { Replica } from '@quorate/core'
import { QuorateError } from '@quorate/core'
import { describeObstacle } from '../admin/status/operator-messages.ts'
/**
 * Rejects requests while this node has no majority. Whenever a node joins or leaves, the majority is missing for a
 * moment. So requests are rejected only after `graceMs`.
 */
export class Majority {
  readonly #replica: Replica
  readonly #ends: readonly (() => void)[]
  #timer: NodeJS.Timeout | null = null
  #isLost = false

  /** @param lost called when `check` starts to throw, so that waiting requests can fail with the error */
  constructor(replica: Replica, graceMs: () => number, lost: (error: QuorateError) => void) {
    this.#replica = replica
    const lose = (): void => {
      this.#isLost = true
      lost(this.#error())
    }
    const begin = (): void => {
      this.#timer ??= setTimeout(lose, graceMs())
    }
    this.#ends = [
      replica.on('no-quorum', begin),
      replica.on('down', begin),
      replica.on('primary', () => this.#regain()),
      replica.on('stopped', lose),
    ]
    if (!replica.status.primary) begin()
  }

  /** @throws {QuorateError} `NoQuorum`, or the reason why the replica has ended */
  check(): void {
    if (!this.#isLost) return
    const { ended, primary } = this.#replica.status
    if (ended !== null || !primary) throw this.#error()
  }

  close(): void {
    for (const end of this.#ends) end()
    this.#regain()
  }

  #error(): QuorateError {
    const { ended, obstacle } = this.#replica.status
    if (ended !== null) return new QuorateError(ended.code, ended.message, { outcome: 'unapplied' })
    const why = obstacle === null ? 'This node has no majority' : describeObstacle(obstacle)
    return new QuorateError('NoQuorum', why, { outcome: 'unapplied' })
  }

  #regain(): void {
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#timer = null
    this.#isLost = false
  }
}
