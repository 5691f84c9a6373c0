// Checks that the store is linearizable. A few keys serve as registers, which callers read, write and
// compare-and-set while every call is recorded.
//
// The register model compares values, whereas the store's conditions compare revisions. The two agree because
// no value is ever written twice.

import { strict as assert } from 'node:assert'
import { setTimeout as sleep } from 'node:timers/promises'
import { ServiceError, type StoreClient } from '@quorate/client'
import {
  checkLinearizable,
  type RecordedOperation,
  type RegisterInput,
  type RegisterOutput,
  registerModel,
  unknownOutput,
} from '@quorate/testkit'
import type { Random } from './board.ts'
import { type Action, ignoreErrors } from './callers.ts'
import type { CallerContext } from './service.ts'

/** A register's value, or `null` if its key does not exist. */
type Value = string | null

type Input = RegisterInput<Value>
type Output = RegisterOutput<Value>

const registerCount = 3

export class Registers {
  readonly #history = new Set<RecordedOperation<Input, Output>>()
  #lastValue = 0

  /** Reads a random register. A failed read has no effect, so it is not recorded. */
  readonly read = async (store: StoreClient, { name, random }: CallerContext) => {
    const key = pickKey(random)
    const invokedAt = performance.now()
    const entry = await store.get(key)

    this.#history.add({
      client: name,
      input: { type: 'read', key },
      output: entry?.value ?? null,
      invokedAt,
      returnedAt: performance.now(),
    })
    return { key, entry }
  }

  /** Overwrites or deletes a random register. */
  readonly write: Action<StoreClient> = (store, { name, random }) => {
    const key = pickKey(random)
    const value = random.oneIn(4) ? null : this.#nextValue()

    return this.#callAndRecord(name, { type: 'write', key, value }, async () => {
      await (value === null ? store.delete(key) : store.put(key, value))
      return undefined
    })
  }

  /** Reads a random register, and then overwrites or deletes it unless it has changed in the meantime. */
  readonly compareAndSet: Action<StoreClient> = async (store, context) => {
    const { name, random } = context
    const { key, entry } = await this.read(store, context)
    await sleep(random.below(500))

    const shouldDelete = entry !== null && random.oneIn(3)
    const value = shouldDelete ? null : this.#nextValue()
    const expected = entry?.value ?? null
    const options = { condition: entry?.revision ?? 'absent' } as const

    await this.#callAndRecord(name, { type: 'compare-and-set', key, expected, value }, async () => {
      const call = value === null ? store.delete(key, options) : store.put(key, value, options)
      const result = await call.catch(ignoreErrors('revision-mismatch'))
      return Boolean(result)
    })
  }

  /** Asserts that the calls so far are linearizable. */
  check(): void {
    const result = checkLinearizable([...this.#history], registerModel<Value>(null))
    if (result.verdict !== 'ok') assert.fail(result.explanation)
  }

  /** A call with an unknown outcome stays pending in the history, since it may take effect at any time. */
  async #callAndRecord(client: string, input: Input, call: () => Promise<Output>): Promise<void> {
    const pending = { client, input, output: unknownOutput, invokedAt: performance.now() } as const
    this.#history.add(pending)

    try {
      const output = await call()
      this.#history.delete(pending)
      this.#history.add({ ...pending, output, returnedAt: performance.now() })
    } catch (error) {
      // Take the client at its word. If the call was applied after all, a read of its value fails the check.
      if (error instanceof ServiceError && error.outcome === 'unapplied') this.#history.delete(pending)
      throw error
    }
  }

  #nextValue(): string {
    this.#lastValue += 1
    return `${this.#lastValue}`
  }
}

function pickKey(random: Random): string {
  return `r/${random.below(registerCount)}`
}
