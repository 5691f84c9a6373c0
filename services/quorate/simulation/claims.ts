// The outcomes that clients were told for commands that each have their own id.

import { strict as assert } from 'node:assert'
import { ServiceError } from '@quorate/client'

export class Claims {
  readonly #outcomes = new Map<string, 'applied' | ServiceError['outcome']>()
  #count = 0

  /** Sends a command with a new id, and records its outcome. */
  async send<Result>(command: (id: string) => Promise<Result>): Promise<Result> {
    const id = `${++this.#count}`
    try {
      const result = await command(id)
      this.#outcomes.set(id, 'applied')
      return result
    } catch (error) {
      if (error instanceof ServiceError) this.#outcomes.set(id, error.outcome)
      throw error
    }
  }

  /**
   * @param applied the id of each command that the group has applied, as often as it has
   * @param mayLoseConfirmed true after a forced round or a restore
   */
  check(what: string, applied: readonly string[], { mayLoseConfirmed = false } = {}): void {
    const unique = new Set(applied)
    assert.equal(applied.length, unique.size, `${what} was applied twice`)
    for (const [id, outcome] of this.#outcomes) {
      if (outcome === 'unapplied' || (outcome === 'applied' && !mayLoseConfirmed)) {
        assert.equal(
          unique.has(id),
          outcome === 'applied',
          `${what} ${id} has the false outcome '${outcome}'`,
        )
      }
    }
  }
}
