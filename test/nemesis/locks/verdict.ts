// Checks a run of the lock service in two independent ways. `History` checks that all acquisitions and
// releases are linearizable. `Resource` stands in for whatever the locks protect, and checks from its
// accesses that no two clients held a lock at the same time.

import { Fence, ServiceError } from '@quorate/client'
import {
  checkLinearizable,
  type LockInput,
  type LockOutput,
  lockModel,
  type RecordedOperation,
  unknownOutput,
} from '@quorate/testkit'
import type { Access, OperationEnded, OperationStarted } from './messages.ts'

export interface LockOperation extends Pick<OperationStarted, 'input' | 'atMs'> {
  readonly client: string

  /** `null` until the client reports the end of the operation. */
  ended: OperationEnded | null
}

type ModelOperation = RecordedOperation<LockInput, LockOutput>

interface CheckFailure {
  readonly verdict: 'violation' | 'undecided'
  readonly explanation: string
}

// The checker's search budget. A correct history takes one or two steps per operation.
const baseSteps = 2_000_000
const stepsPerOperation = 2000

export class History {
  readonly operations: LockOperation[] = []

  /** Number of successful acquisitions. */
  grants = 0

  readonly #operationsById = new Map<string, LockOperation>()

  recordStart(client: string, { number, input, atMs }: OperationStarted): void {
    const operation = { client, input, atMs, ended: null }
    this.operations.push(operation)
    this.#operationsById.set(`${client} ${number}`, operation)
  }

  recordEnd(client: string, ended: OperationEnded): void {
    const operation = this.#operationsById.get(`${client} ${ended.number}`) as LockOperation
    operation.ended = ended

    const hasToken = typeof ended.output === 'number'
    if (hasToken) this.grants += 1
  }

  /** Returns `null` if the history is linearizable. */
  check(): CheckFailure | null {
    const releasedOwners = new Set(this.operations.filter(isConfirmedRelease).map(({ input }) => input.owner))
    const history = this.operations.flatMap((operation) => withImplicitRelease(operation, releasedOwners))

    const stepsMax = baseSteps + stepsPerOperation * history.length
    const result = checkLinearizable(history, lockModel(), { stepsMax })
    if (result.verdict === 'ok') return null

    const verdict = result.verdict === 'violation' ? 'violation' : 'undecided'
    return { verdict, explanation: result.explanation }
  }
}

function isConfirmedRelease({ input, ended }: LockOperation): boolean {
  return input.type === 'release' && ended?.output === true
}

/**
 * Translates an operation for the checker. A lock is also released when its session expires, but no client
 * learns when that happens. An acquisition without a confirmed release therefore gets an implicit release
 * with an unknown outcome, which may have happened at any time, or never.
 *
 * @param releasedOwners the owners whose release was confirmed. Each acquisition has a unique owner
 */
function withImplicitRelease(
  operation: LockOperation,
  releasedOwners: ReadonlySet<LockInput['owner']>,
): ModelOperation[] {
  const { client, input, atMs, ended } = operation
  if (releasedOwners.has(input.owner)) return [toModelOperation(operation)]

  // Omit an unconfirmed release, because the implicit release already stands for it.
  if (input.type === 'release') return []

  const wasDenied = ended?.output === null
  if (wasDenied) return [toModelOperation(operation)]

  const release: LockInput = { ...input, type: 'release' }
  return [toModelOperation(operation), { client, invokedAt: atMs, input: release, output: unknownOutput }]
}

function toModelOperation({ client, input, atMs, ended }: LockOperation): ModelOperation {
  const invocation = { client, invokedAt: atMs, input }
  if (ended?.output === undefined) return { ...invocation, output: unknownOutput }

  return { ...invocation, output: ended.output, returnedAt: ended.atMs }
}

interface RecordedAccess extends Access {
  readonly client: string
  readonly isAccepted: boolean
}

/** The resource that the locks protect. It checks fencing tokens with the client library's `Fence`. */
export class Resource {
  readonly accesses: RecordedAccess[] = []

  /** `null` if a seeded fault has disabled fencing. */
  readonly #fence: Fence | null

  constructor({ isFenced }: { readonly isFenced: boolean }) {
    this.#fence = isFenced ? new Fence() : null
  }

  /** Number of accesses that were rejected because their client had lost its lock. */
  get rejectedCount(): number {
    return this.accesses.filter(({ isAccepted }) => !isAccepted).length
  }

  use(client: string, { lock, token, ownedAtMs }: Access): void {
    const isAccepted = this.#presentToken(lock, token)
    this.accesses.push({ lock, token, ownedAtMs, client, isAccepted })
  }

  /** Returns a message for each violation. */
  check(): string[] {
    const violations: string[] = []
    const highestTokenByLock = new Map<string, number>()

    for (const access of this.accesses) {
      const highestToken = highestTokenByLock.get(access.lock)
      if (highestToken !== undefined && access.token < highestToken) {
        violations.push(...checkStaleAccess(access, this.#findFirstNewerAccess(access)))
      } else {
        highestTokenByLock.set(access.lock, access.token)
      }
    }
    return violations
  }

  /** Passes a token to the fence, which remembers the highest one. Returns whether it was accepted. */
  #presentToken(lock: string, token: number): boolean {
    try {
      this.#fence?.check(lock, token)
      return true
    } catch (error) {
      if (error instanceof ServiceError && error.code === 'stale-token') return false
      throw error
    }
  }

  #findFirstNewerAccess({ lock, token }: RecordedAccess): RecordedAccess {
    return this.accesses.find((access) => access.lock === lock && access.token > token) as RecordedAccess
  }
}

/** Checks an access that arrived after `newer`, which has a higher token. */
function* checkStaleAccess(stale: RecordedAccess, newer: RecordedAccess): Generator<string> {
  const { client, lock, token } = stale

  if (stale.isAccepted) {
    yield `The resource accepted token ${token} of '${lock}' from ${client} after token ${newer.token} from ${newer.client}.`
  }

  // A client that is paused between checking its lock and using the resource cannot know that it has lost the
  // lock. It is only at fault if its check succeeded after the other client had acquired the lock.
  if (stale.ownedAtMs > newer.ownedAtMs) {
    const overlapMs = Math.floor(stale.ownedAtMs - newer.ownedAtMs)
    yield `${client} still believed that it held '${lock}' at least ${overlapMs} ms after ${newer.client} ` +
      `had acquired it (tokens ${token} and ${newer.token}).`
  }
}
