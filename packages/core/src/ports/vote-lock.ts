// The vote lock port: the interface to the lock that lets only one process vote on behalf of a node (R2.1).
//
// Without it, one of a node's processes could help to commit an entry that a second process lacks. If a later
// majority counted the second process instead of the first, the group could lose that entry.

/** Identifies a vote: each node has one in each group. */
export interface VoteName {
  readonly group: string
  readonly nodeid: number
}

/** A vote that this process holds. */
export interface HeldVote {
  /** Releases the vote. From then on, this process must not vote. A second call does nothing. */
  release(): Promise<void>
}

/** Controls how `take` waits for a vote that another process holds. */
export interface VoteWait {
  /** Cancels the wait. */
  readonly signal?: AbortSignal | undefined

  /** Called once if another process holds the vote. `where` names the lock, to help find that process. */
  waiting(where: string): void
}

/**
 * Guards votes, so that each has at most one holder. An implementation guarantees:
 *
 * 1. **Exclusive.** A vote never has two holders, neither in one process nor in two.
 * 2. **Bound to the process.** A vote is held until `release` or the end of the process, including SIGKILL
 *    and power failures. A process that hangs or is paused (SIGSTOP) keeps it, because it may continue at any
 *    time.
 * 3. **Handed over.** When a vote is released, one of the waiting calls to `take` gets it within a second.
 */
export interface VoteLock {
  /**
   * Waits until this process holds the vote.
   *
   * @throws {unknown} the signal's reason, if the signal cancels the wait
   * @throws {Error} the lock cannot be used at all
   */
  take(name: VoteName, wait: VoteWait): Promise<HeldVote>
}
