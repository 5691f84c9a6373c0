// Judges a run by two records: the history of all operations, and the accesses to the resource that the locks
// protect.

import { Fence, ServiceError } from '@quorate/client'
import {
  checkLinearizable,
  type LockInput,
  type LockOutput,
  lockModel,
  type RecordedOperation,
  unknownOutput,
} from '@quorate/testkit'
import type { Access, ClientMessage } from './messages.ts'

type Begun = Extract<ClientMessage, { type: 'begun' }>
type Ended = Extract<ClientMessage, { type: 'ended' }>

export interface Recorded extends Pick<Begun, 'input' | 'atMs'> {
  readonly client: string
  /** `null` while there is no answer. */
  ended: Ended | null
}

/** The checker may take this many steps for each operation. A correct history takes one or two. */
const stepsPerOperation = 2000

/**
 * Records the operations of clients with their results. `check` tells whether these results are possible if
 * the operations took effect one after the other.
 */
export class History {
  readonly operations: Recorded[] = []
  readonly #open = new Map<string, Recorded>()
  /** Number of locks that were granted. */
  grants = 0

  begin(client: string, { number, input, atMs }: Begun): void {
    const recorded = { client, input, atMs, ended: null }
    this.operations.push(recorded)
    this.#open.set(`${client} ${number}`, recorded)
  }

  end(client: string, ended: Ended): void {
    const recorded = this.#open.get(`${client} ${ended.number}`) as Recorded
    recorded.ended = ended
    if (typeof ended.output === 'number') this.grants += 1
  }

  /** Checks the history. Returns `null` if it is linearizable. */
  check(): { readonly verdict: 'violation' | 'undecided'; readonly explanation: string } | null {
    const released = new Set(this.operations.filter(isReleased).map(({ input }) => input.owner))
    const history = this.operations.flatMap((recorded) => operationsOf(recorded, released))
    const stepsMax = stepsPerOperation * (history.length + 1000)
    const result = checkLinearizable(history, lockModel(), { stepsMax })
    if (result.verdict === 'ok') return null
    const verdict = result.verdict === 'violation' ? 'violation' : 'undecided'
    return { verdict, explanation: result.explanation }
  }
}

const isReleased = ({ input, ended }: Recorded): boolean => input.type === 'release' && ended?.output === true

/**
 * Translates a record for the checker. The end of a session also releases its locks, but no client learns
 * when. So a hold without a confirmed release gets an extra release with an unknown outcome: it may have
 * happened at any time, or never.
 */
function operationsOf(
  { client, input, atMs, ended }: Recorded,
  released: ReadonlySet<string | number>,
): RecordedOperation<LockInput, LockOutput>[] {
  const { output } = ended ?? {}
  const by = { client, invokedAt: atMs }
  const asked: RecordedOperation<LockInput, LockOutput> =
    ended === null || output === undefined
      ? { ...by, input, output: unknownOutput }
      : { ...by, input, output, returnedAt: ended.atMs }
  // Leave out an unconfirmed release, because the extra release of the same hold represents it.
  if (input.type === 'release') return released.has(input.owner) ? [asked] : []
  if (output === null || released.has(input.owner)) return [asked]
  return [asked, { ...by, input: { ...input, type: 'release' }, output: unknownOutput }]
}

interface Seen extends Access {
  readonly client: string
  readonly isAccepted: boolean
}

/**
 * The resource that the locks protect. It checks fencing tokens with the client library's `Fence`. Its list
 * of accesses shows whether two clients ever held a lock at the same time.
 */
export class Resource {
  readonly accesses: Seen[] = []
  readonly #fence: Fence | null

  /** @param isFenced whether the resource checks tokens; `false` is a seeded fault */
  constructor(isFenced: boolean) {
    this.#fence = isFenced ? new Fence() : null
  }

  use(client: string, { lock, token, ownedAtMs }: Access): void {
    this.accesses.push({ lock, token, ownedAtMs, client, isAccepted: this.#letsIn(lock, token) })
  }

  #letsIn(lock: string, token: number): boolean {
    try {
      this.#fence?.check(lock, token)
      return true
    } catch (error) {
      if (error instanceof ServiceError && error.code === 'stale-token') return false
      throw error
    }
  }

  /** Number of accesses by clients that had lost their lock. */
  get refused(): number {
    return this.accesses.filter(({ isAccepted }) => !isAccepted).length
  }

  /** Broken rules, in sentences. */
  get violations(): string[] {
    const highest = new Map<string, Seen>()
    return this.accesses.flatMap((seen) => {
      const last = highest.get(seen.lock)
      if (last !== undefined && seen.token < last.token) return violationsOf(seen, this.#firstAbove(seen))
      highest.set(seen.lock, seen)
      return []
    })
  }

  #firstAbove({ lock, token }: Seen): Seen {
    return this.accesses.find((seen) => seen.lock === lock && seen.token > token) as Seen
  }
}

/**
 * Returns what is wrong about `late`, which came after `other`, an access with a higher token. The resource
 * must refuse `late`. The client of `late` is at fault only if its last check of the lock succeeded after the
 * other client had acquired the lock. A client that is paused between this check and the access cannot know
 * that it has lost the lock.
 */
function violationsOf(late: Seen, other: Seen): string[] {
  const { client, lock, token } = late
  const use = `token ${token} of '${lock}' from ${client}`
  const otherUse = `token ${other.token} from ${other.client}`
  const sinceMs = Math.floor(late.ownedAtMs - other.ownedAtMs)
  const belief = `${client} still believed that it held '${lock}' at least ${sinceMs} ms after ${other.client} had acquired it`
  return [
    ...(late.isAccepted ? [`The resource accepted ${use} after ${otherUse}.`] : []),
    ...(late.ownedAtMs > other.ownedAtMs ? [`${belief} (tokens ${token} and ${other.token}).`] : []),
  ]
}
