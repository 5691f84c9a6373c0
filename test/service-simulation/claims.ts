// Checks that clients tell the truth about their commands.
//
// Every finished call makes a claim: its command was applied, it was definitely not applied, or the outcome
// is unknown. Each command carries a unique id, so that the claims can later be compared with what the group
// really applied.

import { strict as assert } from 'node:assert'
import { ServiceError } from '@quorate/client'

export type Outcome = 'applied' | ServiceError['outcome']

interface CheckOptions {
  /** Set this after a recovery or a restore, both of which can lose confirmed commands. */
  readonly mayLoseConfirmed?: boolean
}

export class Claims {
  readonly #outcomesById = new Map<string, Outcome>()
  #lastId = 0

  /** Sends a command with a new id, and records the outcome that the client reports. */
  async send<Result>(command: (id: string) => Promise<Result>): Promise<Result> {
    this.#lastId += 1
    const id = `${this.#lastId}`

    try {
      const result = await command(id)
      this.#outcomesById.set(id, 'applied')
      return result
    } catch (error) {
      if (error instanceof ServiceError) this.#outcomesById.set(id, error.outcome)
      throw error
    }
  }

  /**
   * Asserts that no command was applied twice, and that every definite outcome is true.
   *
   * @param subject names the commands in failure messages, such as "The put"
   * @param appliedIds the ids of the commands that the group applied, including any duplicates
   */
  check(
    subject: string,
    appliedIds: readonly string[],
    { mayLoseConfirmed = false }: CheckOptions = {},
  ): void {
    const uniqueIds = new Set(appliedIds)
    assert.equal(appliedIds.length, uniqueIds.size, `${subject} was applied twice`)

    for (const [id, outcome] of this.#outcomesById) {
      const isBinding = outcome === 'unapplied' || (outcome === 'applied' && !mayLoseConfirmed)
      if (!isBinding) continue

      const wasApplied = uniqueIds.has(id)
      assert.equal(wasApplied, outcome === 'applied', `${subject} ${id} has the false outcome '${outcome}'`)
    }
  }
}
