// The effects that wait to be assigned, in one queue for each name and set of labels. A process that can
// perform one effect of a queue can perform all of them. So assigning only looks at the first effect of each
// queue, and an effect that nobody can perform delays no other queue.

import { BTree } from '../data/sorted-tree.ts'
import type { Effect } from './effects.ts'

export type SortedEffects = BTree<Effect, true>

/** Returns a set of effects, sorted by the time from which they can be assigned, then by `sequence`. */
export const sortedEffects = (effects: readonly Effect[] = []): SortedEffects =>
  new BTree<Effect, true>(
    effects.map((effect) => [effect, true]),
    (a, b) => (a.waitsUntilMs as number) - (b.waitsUntilMs as number) || a.sequence - b.sequence,
  )

export class WaitingEffects {
  readonly #queues = new Map<string, SortedEffects>()
  /** The queues that may have a worker; `null` if all queues must be checked again. */
  #open: Set<SortedEffects> | null = null

  /** Fills these empty queues with the effects of others. */
  copyFrom(other: WaitingEffects): void {
    for (const [name, queue] of other.#queues) this.#queues.set(name, queue.clone())
  }

  add(effect: Effect): void {
    const name = queueOf(effect)
    const queue = this.#queues.get(name) ?? sortedEffects()
    this.#queues.set(name, queue)
    this.#open?.add(queue)
    queue.set(effect, true)
  }

  delete(effect: Effect): void {
    const name = queueOf(effect)
    const queue = this.#queues.get(name) as SortedEffects
    queue.delete(effect)
    if (queue.size > 0) return
    this.#queues.delete(name)
    this.#open?.delete(queue)
  }

  /** Returns the first effect of each queue that has a worker. */
  firsts(hasWorker: (effect: Effect) => boolean): readonly Effect[] {
    this.#open ??= new Set(this.#queues.values())
    const firsts: Effect[] = []
    for (const queue of this.#open) {
      const first = queue.minKey() as Effect
      if (hasWorker(first)) firsts.push(first)
      else this.#open.delete(queue)
    }
    return firsts
  }

  workersChanged(): void {
    this.#open = null
  }

  firstInQueueOf(effect: Effect): Effect | undefined {
    return this.#queues.get(queueOf(effect))?.minKey()
  }
}

const queueOf = ({ name, labels }: Effect): string => JSON.stringify([name, labels])
