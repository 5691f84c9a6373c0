// The effects that are waiting for a worker, in one queue for each combination of name and labels (R14.9).
//
// A worker that can perform one effect in a queue can perform all of them. The scheduler therefore only needs
// to look at the head of each queue, and an effect that no worker can perform does not hold up other queues.

import { BTree } from '../data/sorted-tree.ts'
import type { Effect } from './model.ts'

/** Waiting effects, ordered by the time from which they can be assigned, and then by when they started. */
export type EffectQueue = BTree<Effect, true>

export function createQueue(effects: readonly Effect[] = []): EffectQueue {
  const entries = effects.map((effect): [Effect, true] => [effect, true])
  return new BTree(entries, compareWaiting)
}

export class WaitingEffects {
  /** The queues by `queueKey`. None of them is empty. */
  readonly #queues = new Map<string, EffectQueue>()

  /**
   * A cache of the queues for which a suitable worker may exist, which saves checking the others at every log
   * entry. It is `null` after the workers have changed.
   */
  #candidates: Set<EffectQueue> | null = null

  /** Copies the queues of `source` into this instance, which must be empty. */
  copyFrom(source: WaitingEffects): void {
    for (const [key, queue] of source.#queues) this.#queues.set(key, queue.clone())
  }

  add(effect: Effect): void {
    const key = queueKey(effect)
    const queue = this.#queues.get(key) ?? createQueue()
    queue.set(effect, true)

    this.#queues.set(key, queue)
    this.#candidates?.add(queue)
  }

  /** Removes an effect, which must be waiting. */
  delete(effect: Effect): void {
    const key = queueKey(effect)
    const queue = this.#queues.get(key) as EffectQueue
    queue.delete(effect)

    if (queue.size === 0) {
      this.#queues.delete(key)
      this.#candidates?.delete(queue)
    }
  }

  /**
   * Returns the head of each queue that has a suitable worker. A negative result of `hasWorker` is cached
   * until the queue gets another effect or `invalidateCache` is called.
   */
  collectHeads(hasWorker: (effect: Effect) => boolean): readonly Effect[] {
    this.#candidates ??= new Set(this.#queues.values())

    const heads: Effect[] = []
    for (const queue of this.#candidates) {
      const head = queue.minKey() as Effect
      if (hasWorker(head)) {
        heads.push(head)
      } else {
        this.#candidates.delete(queue)
      }
    }
    return heads
  }

  /** Must be called whenever a worker may have become suitable for other effects. */
  invalidateCache(): void {
    this.#candidates = null
  }

  /** Returns the first waiting effect with the same name and labels as `effect`. */
  findHead(effect: Effect): Effect | undefined {
    return this.#queues.get(queueKey(effect))?.minKey()
  }
}

function queueKey({ name, labels }: Effect): string {
  return JSON.stringify([name, labels])
}

function compareWaiting(a: Effect, b: Effect): number {
  return (a.waitsUntilMs as number) - (b.waitsUntilMs as number) || a.sequence - b.sequence
}
