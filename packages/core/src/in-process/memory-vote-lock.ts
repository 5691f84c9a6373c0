// The vote lock of a `MemoryNetwork`. In each group, only one of a node's replicas can vote at a time. Any
// others wait, and are granted the vote in the order in which they asked for it.

import type { HeldVote, VoteLock, VoteName, VoteWait } from '../ports/vote-lock.ts'

/** The callers waiting for one vote, oldest first. Each is represented by a function that grants the vote. */
type Waiters = Set<() => void>

export class MemoryVoteLock implements VoteLock {
  /** Has an entry, possibly without any waiters, for every vote that is currently held. */
  readonly #heldVotes = new Map<string, Waiters>()

  async take({ group, nodeid }: VoteName, { signal, waiting }: VoteWait): Promise<HeldVote> {
    signal?.throwIfAborted()

    const name = `node ${nodeid} in group '${group}'`
    const waiters = this.#heldVotes.get(name)
    if (waiters === undefined) {
      this.#heldVotes.set(name, new Set())
    } else {
      waiting(`the in-memory vote lock of ${name}`)
      await waitForGrant(waiters, signal)
    }

    let isHeld = true
    return {
      release: async () => {
        if (!isHeld) return
        isHeld = false
        this.#handOver(name)
      },
    }
  }

  /** Passes a vote to its oldest waiter, or frees it if nobody is waiting. */
  #handOver(name: string): void {
    const [grant] = this.#heldVotes.get(name) ?? []
    if (grant === undefined) this.#heldVotes.delete(name)
    else grant()
  }
}

function waitForGrant(waiters: Waiters, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve, reject) => {
    function grant(): void {
      waiters.delete(grant)
      signal?.removeEventListener('abort', abort)
      resolve()
    }

    function abort(): void {
      waiters.delete(grant)
      reject(signal?.reason)
    }

    waiters.add(grant)
    signal?.addEventListener('abort', abort, { once: true })
  })
}
