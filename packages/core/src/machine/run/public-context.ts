// The `ctx` that application code receives. It has the members of `Context` and nothing else, and forwards
// them to the `EntryContext`, which also has the methods that drive the entry and must stay out of reach.

import type { Index } from '../../model/entry.ts'
import type { Process } from '../../model/identity.ts'
import type { Context, When } from '../define/reducer-context.ts'
import type { Caller } from './caller.ts'

export class PublicContext implements Context {
  readonly index: Index
  readonly now: number
  readonly #entry: Context

  constructor(entry: Context) {
    this.index = entry.index
    this.now = entry.now
    this.#entry = entry

    // All calls of an entry share this object, so none may modify it.
    Object.freeze(this)
  }

  get revision(): number {
    return this.#entry.revision
  }

  get firstRevision(): number {
    return this.#entry.firstRevision
  }

  get timeOfDay(): number {
    return this.#entry.timeOfDay
  }

  get dueAt(): number | null {
    return this.#entry.dueAt
  }

  get origin(): Process | null {
    return this.#entry.origin
  }

  get caller(): Caller | null {
    return this.#entry.caller
  }

  get leaseMs(): number {
    return this.#entry.leaseMs
  }

  get stateBytesMax(): number {
    return this.#entry.stateBytesMax
  }

  get isMemoryFull(): boolean {
    return this.#entry.isMemoryFull
  }

  // The methods are arrow functions, so that they survive destructuring.

  readonly allowGrowth = (): void => this.#entry.allowGrowth()
  readonly isDraining = (nodeid: number): boolean => this.#entry.isDraining(nodeid)
  readonly random = (): number => this.#entry.random()
  readonly id = (): string => this.#entry.id()

  readonly schedule = (key: string, when: When, name: string, input?: unknown): void =>
    this.#entry.schedule(key, when, name, input)
  readonly cancel = (key: string): void => this.#entry.cancel(key)
  readonly timesOf = (key: string): readonly number[] => this.#entry.timesOf(key)

  readonly start = (key: string, name: string, input?: unknown): boolean =>
    this.#entry.start(key, name, input)
  readonly stop = (key: string): void => this.#entry.stop(key)

  readonly emit = (event: unknown): void => this.#entry.emit(event)
  readonly rejection = (code: string, message?: string, data?: unknown): never =>
    this.#entry.rejection(code, message, data)
}
