// Stores each identity as a record in the replica's metadata, and keeps revoked credentials from coming back.
//
// A client that gets no response to a request for a new token retries it at another node. The first node may
// only have been paused, however, and could run its copy of the request after the token has been revoked.
// Every credential that is removed therefore leaves a tombstone, which prevents it from being added again.
// Because tombstones live in the identity's own record, they even stop a copy that read the record before the
// token existed.

import type { CredentialInfo, Permissions } from '@quorate/client'
import type { OnceOptions, Replica } from '@quorate/core'
import { RequestError } from '../errors.ts'
import { hashToken } from './tokens.ts'

/** A token or a client certificate. */
export interface Credential extends Pick<CredentialInfo, 'kind' | 'expiresAtMs'> {
  /** SHA-256 of the token or of the DER-encoded certificate, in hexadecimal. */
  readonly sha256: string
}

type StoredCredential = Credential & Pick<CredentialInfo, 'createdAtMs' | 'createdBy'>

export interface IdentityRecord extends Permissions {
  readonly credentials: readonly StoredCredential[]
}

interface Tombstone {
  readonly id: string
  readonly untilMs: number
}

/** An identity without credentials no longer exists, but its record is kept for its tombstones. */
type StoredRecord = (IdentityRecord | { readonly credentials?: never }) & {
  readonly tombstones?: readonly Tombstone[]
}

/** Maximum number of valid credentials per identity, and also of tombstones. */
export const credentialsMax = 100

/** Starts the name of each record that holds a delegation: see `Identities.delegate`. */
export const delegationPrefix = 'operator.'

const keyPrefix = 'identity/'
const tombstoneTtlMs = 24 * 60 * 60 * 1_000
const credentialIdLength = 12

/**
 * Returns the id that people use for a credential. It is hashed again, so that lists and logs reveal no part
 * of the stored hash.
 */
export function credentialId({ sha256 }: Pick<Credential, 'sha256'>): string {
  return hashToken(sha256).slice(0, credentialIdLength)
}

export class IdentityStore {
  readonly #replica: Replica
  readonly #deadlineMs: () => number

  constructor(replica: Replica, deadlineMs: () => number) {
    this.#replica = replica
    this.#deadlineMs = deadlineMs
  }

  /** Yields the identities that this replica knows of. */
  *entries(): Iterable<[name: string, record: IdentityRecord]> {
    for (const [name, record] of this.#storedEntries()) {
      if (record.credentials !== undefined) yield [name, record]
    }
  }

  /**
   * Replaces an identity with the result of `change`, and returns that result. `undefined` stands for an
   * identity that does not exist.
   *
   * @throws {RequestError} `credential-in-use` if `change` adds a credential that was revoked
   */
  async update<T extends IdentityRecord | undefined>(
    name: string,
    change: (current: IdentityRecord | undefined) => T,
    options: OnceOptions = { deadlineMs: this.#deadlineMs() },
  ): Promise<T> {
    let updated!: T

    const changeStored = (value: unknown): StoredRecord | undefined => {
      const stored = (value ?? {}) as StoredRecord
      const { tombstones: _, ...current } = stored
      updated = change(current.credentials === undefined ? undefined : (current as IdentityRecord))

      // Delegations need no tombstones: root creates a new one for each command, and only at its own node.
      return name.startsWith(delegationPrefix) ? updated : withTombstones(stored, updated)
    }

    await this.#replica.metadata.update(keyPrefix + name, changeStored, options)
    return updated
  }

  /** Deletes at most one record that holds nothing but expired tombstones. */
  async pruneOne(): Promise<void> {
    for (const [name, record] of this.#storedEntries()) {
      if (record.credentials === undefined && listLiveTombstones(record).length === 0) {
        // Any update drops the expired tombstones, and the record goes with the last of them.
        await this.update(name, (current) => current)
        return
      }
    }
  }

  *#storedEntries(): Iterable<[name: string, record: StoredRecord]> {
    for (const [key, record] of this.#replica.metadata.records) {
      if (key.startsWith(keyPrefix)) yield [key.slice(keyPrefix.length), record as StoredRecord]
    }
  }
}

function listLiveTombstones({ tombstones = [] }: StoredRecord): Tombstone[] {
  return tombstones.filter(({ untilMs }) => untilMs > Date.now())
}

/** Returns the record to store after a change, with a new tombstone for each credential that was removed. */
function withTombstones(before: StoredRecord, after: IdentityRecord | undefined): StoredRecord | undefined {
  const currentIds = new Set(after?.credentials.map(credentialId))
  const tombstones = listLiveTombstones(before)
  if (tombstones.some(({ id }) => currentIds.has(id))) {
    throw new RequestError(409, 'credential-in-use', 'This token was revoked. Create a new one')
  }

  // Even an expired credential needs a tombstone, because a late copy of its request would restart its TTL.
  for (const credential of before.credentials ?? []) {
    const id = credentialId(credential)
    if (!currentIds.has(id)) tombstones.push({ id, untilMs: Date.now() + tombstoneTtlMs })
  }
  if (tombstones.length === 0) return after

  const newest = tombstones.slice(-credentialsMax)
  return after === undefined ? { tombstones: newest } : { ...after, tombstones: newest }
}
