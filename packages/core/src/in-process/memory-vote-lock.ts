// The vote lock of a `MemoryNetwork`. In each group, only one replica of a node can vote at a time. Other
// voters of this node wait, and get the vote in the order of their calls.

import type { HeldVote, VoteLock, VoteName, VoteWait } from '../ports/vote-lock.ts'

/** Callers that wait for one vote, in order. */
type Queue = Set<() => void>

export class MemoryVoteLock implements VoteLock {
  /** Waiting callers by the name of the vote. A vote that nobody holds has no queue. */
  readonly #queues = new Map<string, Queue>()

  async take({ group, nodeid }: VoteName, { signal, waiting }: VoteWait): Promise<HeldVote> {
    signal?.throwIfAborted()
    const name = `node ${nodeid} in group '${group}'`
    const queue: Queue = this.#queues.get(name) ?? new Set()
    if (this.#queues.has(name)) {
      waiting(`the in-memory vote lock of ${name}`)
      await turn(queue, signal)
    } else this.#queues.set(name, queue)
    let held = true
    return {
      release: async () => {
        if (!held) return
        held = false
        const [next] = queue
        if (next === undefined) this.#queues.delete(name)
        else next()
      },
    }
  }
}

function turn(queue: Queue, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve, reject) => {
    const giveUp = (): void => {
      queue.delete(enter)
      reject(signal?.reason)
    }
    const enter = (): void => {
      queue.delete(enter)
      signal?.removeEventListener('abort', giveUp)
      resolve()
    }
    queue.add(enter)
    signal?.addEventListener('abort', giveUp, { once: true })
  })
}
